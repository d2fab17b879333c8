"""AMQP 1.0 by RabbitMQ's own client."""

import os
import threading

from cells import done
from rabbitmq_amqp_python_client import Connection, Consumer, ConsumerOptions, ConsumerSettleStrategy
from rabbitmq_amqp_python_client.qpid.proton._utils import LinkDetached

# connect.md
from pathlib import Path

from rabbitmq_amqp_python_client import (
    AddressHelper, AMQPMessagingHandler, Environment, Event, Message, PosixSslConfigurationContext)

uri = Path("/bindings/broker/amqp-uri").read_text()
environment = Environment(uri, ssl_context=PosixSslConfigurationContext("/bindings/broker/ca.crt"))
connection = environment.connection()
connection.dial()
done("connect")

orders = AddressHelper.queue_address("orders")
connection.publisher(orders).publish(Message(b"three chairs"))
done("send")


class Handler(AMQPMessagingHandler):
    def on_amqp_message(self, event: Event) -> None:
        print(bytes(event.message.body).decode())
        self.delivery_context.accept(event)
        # end
        done("receive")
        # It would take the next messages too.
        closed(event)
        threading.Thread(target=others).start()
        # connect.md


# end
def connected() -> Connection:
    """Opens another connection: each belongs to one thread."""
    connection = environment.connection()
    connection.dial()
    return connection


def closed(event: Event) -> None:
    """Closes the receiver of a message."""
    if event.receiver:
        event.receiver.close()


def run(consumer: Consumer) -> None:
    """Lets a consumer run: this function of the library never returns."""
    threading.Thread(target=consumer.run, daemon=True).start()


class Responder(AMQPMessagingHandler):
    def on_amqp_message(self, event: Event) -> None:
        request = event.message
        answer = Message(b"three", address=request.reply_to, correlation_id=request.correlation_id)
        connected().publisher().publish(answer)
        self.delivery_context.accept(event)
        closed(event)


class Requester(AMQPMessagingHandler):
    def on_amqp_message(self, event: Event) -> None:
        assert (event.message.correlation_id, bytes(event.message.body)) == ("1", b"three"), event.message
        replied.set()


class Retry(AMQPMessagingHandler):
    def on_amqp_message(self, event: Event) -> None:
        if event.message.annotations.get("x-acquired-count"):
            self.delivery_context.accept(event)
            retried.set()
        else:
            self.delivery_context.requeue(event)


replied, retried = threading.Event(), threading.Event()


def others() -> None:
    """Fills the other cells."""
    done("declare", "not for a Client")
    reply_to = ConsumerOptions(settle_strategy=ConsumerSettleStrategy.DirectReplyTo)
    answers = connected().consumer(message_handler=Requester(), consumer_options=reply_to)
    # The responder may still be attached after its answer, and must not get the message that is to be retried.
    questions = AddressHelper.queue_address("questions")
    connected().publisher(questions).publish(Message(b"how many?", reply_to=answers.address, correlation_id="1"))
    run(answers)
    run(connected().consumer(questions, message_handler=Responder()))
    if replied.wait(30):
        done("reply")

    connected().publisher(orders).publish(Message(b"again"))
    run(connected().consumer(orders, message_handler=Retry()))
    if retried.wait(30):
        done("retry")

    try:
        connected().publisher(AddressHelper.queue_address("private")).publish(Message(b"not for us"))
    except LinkDetached as error:
        assert error.condition == "amqp:unauthorized-access", error
        done("refused")
    os._exit(0)


# connect.md
consumer = connection.consumer(orders, message_handler=Handler())
consumer.run()
# end
