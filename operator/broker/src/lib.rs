//! Broker client: administration over RabbitMQ's HTTP API, messages over AMQP 1.0.

pub mod admin;
pub mod events;
pub mod nodes;
pub mod queue_metrics;
pub mod rabbitmq;
pub mod replay;
pub mod users;

/// The AMQP toolkit, under the path that programs know it by.
pub use entente_amqp as amqp;
