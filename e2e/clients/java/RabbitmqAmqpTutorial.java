package tutorials;

import com.rabbitmq.client.amqp.*;
import com.rabbitmq.client.amqp.impl.AmqpEnvironmentBuilder;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.*;
import java.util.concurrent.atomic.AtomicInteger;

/** AMQP 1.0 by RabbitMQ's own client. */
final class RabbitmqAmqpTutorial {
    public static void main(String... arguments) throws Exception {
        var stored = new CompletableFuture<Publisher.Status>();
        var received = new CompletableFuture<String>();
        // connect.md
        Connection connection = new AmqpEnvironmentBuilder().build().connectionBuilder()
            .uri(Trust.field("amqp-uri")).tls().sslContext(Trust.broker()).connection().build();
        Cells.done("connect");

        Publisher publisher = connection.publisherBuilder().queue("orders").build();
        publisher.publish(publisher.message("three chairs".getBytes()), answer -> {
            System.out.println(answer.status());
            stored.complete(answer.status());  // Cells
        });

        Consumer consumer = connection.consumerBuilder().queue("orders").messageHandler((delivery, message) -> {
            System.out.println(new String(message.body()));
            delivery.accept();
            received.complete(new String(message.body()));  // Cells
        }).build();
        // end
        Cells.same(stored.get(30, TimeUnit.SECONDS), Publisher.Status.ACCEPTED);
        Cells.done("send");
        Cells.same(received.get(30, TimeUnit.SECONDS), "three chairs");
        Cells.done("receive");
        Cells.done("declare", "not for a Client");
        consumer.close();

        Responder responder = connection.responderBuilder().requestQueue("orders")
            .handler((context, question) -> context.message("three".getBytes(StandardCharsets.UTF_8))).build();
        Requester requester = connection.requesterBuilder().requestAddress().queue("orders").requester().build();
        Message answer = requester.publish(requester.message("how many?".getBytes(StandardCharsets.UTF_8))).get(30, TimeUnit.SECONDS);
        Cells.same(new String(answer.body(), StandardCharsets.UTF_8), "three");
        Cells.done("reply");
        requester.close();
        responder.close();

        var tries = new AtomicInteger();
        var again = new CompletableFuture<Integer>();
        publisher.publish(publisher.message("again".getBytes(StandardCharsets.UTF_8)), context -> {});
        connection.consumerBuilder().queue("orders").messageHandler((delivery, message) -> {
            if (tries.incrementAndGet() == 1) {
                delivery.requeue();
            } else {
                delivery.accept();
                again.complete(tries.get());
            }
        }).build();
        Cells.same(again.get(30, TimeUnit.SECONDS), 2);
        Cells.done("retry");

        var refused = new CompletableFuture<Throwable>();
        Publisher other = connection.publisherBuilder().queue("private")
            .listeners(change -> { if (change.failureCause() != null) refused.complete(change.failureCause()); }).build();
        other.publish(other.message("not for us".getBytes(StandardCharsets.UTF_8)), context -> System.out.println(context.status()));
        Cells.same(refused.get(30, TimeUnit.SECONDS) instanceof AmqpException.AmqpSecurityException, true);
        Cells.done("refused");
        connection.close();
        // The library's threads would keep the program running.
        System.exit(0);
    }
}
