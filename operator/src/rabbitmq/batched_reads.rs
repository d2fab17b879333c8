//! Combines reads of virtual hosts. Reads that are requested while the broker answers another one are sent together
//! afterwards: a thousand virtual hosts cost little more than one.

use std::collections::{BTreeMap, HashMap};
use std::sync::{Mutex, MutexGuard, PoisonError};

use entente_core::topology::observed::ObservedVirtualHost;

use super::connection::BrokerError;

/// Limit of virtual hosts in one request. With more, the answer could take as long as the time-out.
const AT_ONCE: usize = 250;

/// The observed virtual host; `None` if it does not exist.
type Answer = Result<Option<ObservedVirtualHost>, BrokerError>;

#[derive(Debug, Default)]
pub struct BatchedReads {
    state: Mutex<State>,
    /// Held by the caller that sends the request for all waiting ones.
    turn: tokio::sync::Mutex<()>,
}

#[derive(Debug, Default)]
struct State {
    next: u64,
    waiting: BTreeMap<u64, String>,
    answered: HashMap<u64, Answer>,
}

/// A caller that waits. Dropping it removes its request and its answer.
struct Waiter<'a> {
    reads: &'a BatchedReads,
    number: u64,
}

impl Drop for Waiter<'_> {
    fn drop(&mut self) {
        let mut state = self.reads.state();
        state.waiting.remove(&self.number);
        state.answered.remove(&self.number);
    }
}

impl BatchedReads {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn register(&self, name: &str) -> Waiter<'_> {
        let mut state = self.state();
        state.next += 1;
        let number = state.next;
        state.waiting.insert(number, name.to_owned());
        Waiter { reads: self, number }
    }

    /// Reads a virtual host with a request that begins after this call.
    pub async fn read<F>(&self, name: &str, read: impl Fn(Vec<String>) -> F) -> Answer
    where
        F: Future<Output = Result<BTreeMap<String, ObservedVirtualHost>, BrokerError>>,
    {
        let waiter = self.register(name);
        let _turn = self.turn.lock().await;
        loop {
            if let Some(answer) = self.state().answered.remove(&waiter.number) {
                return answer;
            }
            let asked: Vec<(u64, String)> =
                self.state().waiting.iter().take(AT_ONCE).map(|(number, name)| (*number, name.clone())).collect();
            let answer = read(asked.iter().map(|(_, name)| name.clone()).collect()).await;
            self.distribute(asked, answer);
        }
    }

    /// Gives each waiting caller its answer. Callers that were cancelled meanwhile get none.
    fn distribute(&self, mut asked: Vec<(u64, String)>, mut answer: Result<BTreeMap<String, ObservedVirtualHost>, BrokerError>) {
        let mut state = self.state();
        while let Some((number, name)) = asked.pop() {
            if state.waiting.remove(&number).is_some() {
                // A virtual host may take many megabytes: it is copied only if another caller waits for it.
                let answer = match &mut answer {
                    Ok(hosts) if asked.iter().any(|(_, other)| *other == name) => Ok(hosts.get(&name).cloned()),
                    Ok(hosts) => Ok(hosts.remove(&name)),
                    Err(error) => Err(error.clone()),
                };
                state.answered.insert(number, answer);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::RefCell;
    use std::time::Duration;

    use futures::future::join_all;

    use super::*;

    /// Notes the number of virtual hosts in the request, and takes a moment.
    async fn read(asked: &RefCell<Vec<usize>>, names: Vec<String>) -> Result<BTreeMap<String, ObservedVirtualHost>, BrokerError> {
        asked.borrow_mut().push(names.len());
        tokio::time::sleep(Duration::from_millis(1)).await;
        Ok(names.into_iter().filter(|name| name != "none").map(|name| (name, ObservedVirtualHost::default())).collect())
    }

    #[tokio::test]
    async fn a_thousand_reads_are_few_requests() {
        let (reads, asked) = (BatchedReads::default(), RefCell::default());
        let names: Vec<String> = (0..1_000).map(|number| format!("n{number}")).collect();
        let answers = join_all(names.iter().map(|name| reads.read(name, |names| read(&asked, names)))).await;
        assert!(answers.into_iter().all(|answer| answer.unwrap().is_some()));
        // The first request has one virtual host: no other caller waits yet.
        assert_eq!(asked.take(), [1, AT_ONCE, AT_ONCE, AT_ONCE, AT_ONCE - 1]);
        assert!(reads.read("none", |names| read(&asked, names)).await.unwrap().is_none());
        let state = reads.state();
        assert!(state.waiting.is_empty() && state.answered.is_empty());
    }

    /// Otherwise the other callers would wait for ever.
    #[tokio::test]
    async fn the_caller_that_sends_the_request_may_be_cancelled() {
        let (reads, asked) = (BatchedReads::default(), RefCell::default());
        {
            let mut first = std::pin::pin!(reads.read("a", |names| read(&asked, names)));
            assert!(futures::poll!(&mut first).is_pending());
        }
        assert!(reads.read("b", |names| read(&asked, names)).await.unwrap().is_some());
        assert_eq!(asked.take(), [1, 1]);
    }

    /// Two reads of one virtual host: the second must not get the answer of the first.
    #[tokio::test]
    async fn an_answer_is_never_older_than_its_call() {
        let (reads, asked) = (BatchedReads::default(), RefCell::default());
        let mut first = std::pin::pin!(reads.read("a", |names| read(&asked, names)));
        assert!(futures::poll!(&mut first).is_pending());
        let second = reads.read("a", |names| read(&asked, names));
        let (first, second) = futures::join!(first, second);
        assert!(first.is_ok() && second.is_ok());
        assert_eq!(asked.take(), [1, 1]);
    }

    #[tokio::test]
    async fn all_callers_get_a_failure() {
        let reads = BatchedReads::default();
        let fail = async |_| Err(BrokerError::CircuitOpen);
        let answers = join_all(["a", "b"].map(|name| reads.read(name, fail))).await;
        assert!(answers.iter().all(Result::is_err));
    }
}
