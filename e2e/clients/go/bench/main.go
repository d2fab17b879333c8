// Measures what the broker's checks cost those who send to a queue by its name.
//
//	bench CHECKED UNCHECKED   directories with the files of a Secret, of a Client and of an administrator
//
// Both send to the Queue orders in turns, over the default exchange of AMQP 0-9-1 and to /queues/orders of AMQP 1.0. Only the messages of the
// Client are checked. Prints the measurements as JSON.
package main

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"time"

	"entente.dev/clients/cells"
	"github.com/Azure/go-amqp"
	amqp091 "github.com/rabbitmq/amqp091-go"
)

const (
	queue = "orders"
	// Each of them a second or so. One takes its turn first, then the other.
	turns    = 24
	messages = 20_000
	// Messages without an answer.
	window = 500
	limit  = 5 * time.Minute
)

type measurement struct {
	Case   string  `json:"case"`
	Metric string  `json:"metric"`
	Unit   string  `json:"unit"`
	Value  float64 `json:"value"`
	Bar    string  `json:"bar"`
}

// A sender sends one message, and returns what waits for its answer.
type sender func() (wait func())

var body = make([]byte, 100)

func field(secret, name string) string {
	content, err := os.ReadFile(secret + "/" + name)
	cells.Must(err)
	return string(content)
}

func open091(_ context.Context, secret string) (sender, func()) {
	connection, err := amqp091.Dial(field(secret, "amqp-uri"))
	cells.Must(err)
	channel, err := connection.Channel()
	cells.Must(err)
	cells.Must(channel.Confirm(false))
	send := func() func() {
		answer, err := channel.PublishWithDeferredConfirm("", queue, false, false, amqp091.Publishing{Body: body})
		cells.Must(err)
		return func() { answer.Wait() }
	}
	return send, func() { cells.Must(connection.Close()) }
}

func open10(ctx context.Context, secret string) (sender, func()) {
	connection, err := amqp.Dial(ctx, "amqps://"+field(secret, "host")+":"+field(secret, "port"), &amqp.ConnOptions{
		HostName:  field(secret, "hostname"),
		SASLType:  amqp.SASLTypePlain(field(secret, "username"), field(secret, "password")),
		TLSConfig: &tls.Config{ServerName: field(secret, "host")},
	})
	cells.Must(err)
	session, err := connection.NewSession(ctx, nil)
	cells.Must(err)
	link, err := session.NewSender(ctx, "/queues/"+queue, nil)
	cells.Must(err)
	send := func() func() {
		receipt, err := link.SendWithReceipt(ctx, amqp.NewMessage(body), nil)
		cells.Must(err)
		return func() {
			_, err := receipt.Wait(ctx)
			cells.Must(err)
		}
	}
	return send, func() { cells.Must(connection.Close()) }
}

// Returns the messages per second of one turn.
func rate(send sender) float64 {
	answers := make(chan func(), window)
	done := make(chan struct{})
	go func() {
		for wait := range answers {
			wait()
		}
		close(done)
	}()
	begin := time.Now()
	for range messages {
		answers <- send()
	}
	close(answers)
	<-done
	return messages / time.Since(begin).Seconds()
}

func median(values []float64) float64 {
	slices.Sort(values)
	return (values[(len(values)-1)/2] + values[len(values)/2]) / 2
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	time.AfterFunc(limit, func() { panic("not done in time") })
	checked, unchecked := os.Args[1], os.Args[2]
	admin, err := amqp091.Dial(field(unchecked, "amqp-uri"))
	cells.Must(err)
	channel, err := admin.Channel()
	cells.Must(err)

	var found []measurement
	for _, protocol := range []struct {
		name string
		open func(context.Context, string) (sender, func())
	}{{"0-9-1", open091}, {"1.0", open10}} {
		rates := map[string][]float64{}
		var ratios []float64
		for turn := range turns {
			order := []string{checked, unchecked}
			if turn%2 == 1 {
				slices.Reverse(order)
			}
			for _, secret := range order {
				send, closed := protocol.open(ctx, secret)
				send()()
				rates[secret] = append(rates[secret], rate(send))
				closed()
				_, err = channel.QueuePurge(queue, false)
				cells.Must(err)
			}
			ratios = append(ratios, rates[checked][turn]/rates[unchecked][turn])
			fmt.Fprintf(os.Stderr, "%s turn %d: %.0f/s checked, %.0f/s not\n", protocol.name, turn+1, rates[checked][turn], rates[unchecked][turn])
		}
		found = append(found,
			measurement{protocol.name + " with checks", "messages_per_s", "1/s", median(rates[checked]), ""},
			measurement{protocol.name + " without checks", "messages_per_s", "1/s", median(rates[unchecked]), ""},
			measurement{protocol.name, "messages_per_s_ratio", "", median(ratios), ">= 0.95"})
	}
	encoder := json.NewEncoder(os.Stdout)
	encoder.SetIndent("", "  ")
	encoder.SetEscapeHTML(false)
	cells.Must(encoder.Encode(found))
}
