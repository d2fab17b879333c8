//! Code that tests and benchmarks against a real cluster share.
//!
//! Tests use Kubernetes as an administrator, and the broker directly, without the operator. They count the operator's writes in
//! the API server's audit log and in the broker's access log.

pub mod access_log;
pub mod all_true;
pub mod amqp;
pub mod audit;
pub mod bare_requests;
pub mod broker;
pub mod chaos;
pub mod client_programs;
pub mod cluster;
pub mod deletions;
pub mod histogram;
pub mod idle_cpu;
pub mod interrupt;
pub mod manifest;
pub mod namespace_cleanup;
pub mod object;
pub mod operator;
pub mod operator_writes;
pub mod planned_work;
pub mod process;
pub mod quantiles;
pub mod queue;
pub mod random;
pub mod report;
pub mod scaled_consumers;
pub mod tenants;
pub mod test_context;
pub mod type_codes;
pub mod typed_sender;
pub mod until_ready;
pub mod usage;
pub mod wait;
