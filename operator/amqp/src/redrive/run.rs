//! One run of a redrive.

use std::collections::{HashMap, hash_map::Entry};

use futures::{
    FutureExt,
    future::{BoxFuture, pending},
    stream::{FuturesUnordered, StreamExt},
};
use tokio::{
    select,
    time::{Instant, sleep_until},
};

use super::limits::MAX_IN_FLIGHT;
use super::rate_limit::RateLimit;
use super::{End, Failed, Progress, Redrive, Report, Target};
use crate::address;
use crate::connection::Connection;
use crate::dead_letter::{copy_for_run, has_other_user_id, is_sent_by_run, source_queue};
use crate::error::Error;
use crate::filterable::to_filter_message;
use crate::message::{Delivery, Incoming};
use crate::options::ConnectOptions;
use crate::outcome::Outcome;
use crate::receiver::Receiver;
use crate::sender::Sender;

/// Moves dead letters as planned. Calls `on_progress` for each message that was moved or that stays.
///
/// Dropping the future ends the run as if the process were killed. If a run failed, or ended before the end of the queue, the
/// same call continues where the run stopped.
pub async fn redrive(options: &ConnectOptions, plan: &Redrive, on_progress: impl FnMut(&Progress)) -> Result<Report, Failed> {
    redrive_until(options, plan, pending(), on_progress).await
}

/// Moves dead letters as planned until `stop` completes. The run then waits for the outcome of the copies in flight, so that no
/// message exists twice.
pub async fn redrive_until(
    options: &ConnectOptions,
    plan: &Redrive,
    stop: impl Future<Output = ()> + Send,
    on_progress: impl FnMut(&Progress),
) -> Result<Report, Failed> {
    let nothing_done = |error| Failed { progress: Progress::default(), error };
    let connection = Connection::connect(options).await.map_err(nothing_done)?;
    let result = match Run::begin(connection.clone(), options, plan, stop.boxed(), on_progress).await {
        Ok(run) => Box::pin(run.finish()).await,
        Err(error) => Err(nothing_done(error)),
    };
    // An error does not matter here: all messages are settled and the links are closed, or the run has failed already.
    let _ = connection.close().await;
    result
}

struct Run<'a, P> {
    plan: &'a Redrive,
    user: &'a str,
    /// The id in the annotation of this run's copies.
    id: String,
    connection: Connection,
    receiver: Receiver,
    /// Senders by address. `None` if there is no such queue.
    senders: HashMap<String, Option<Sender>>,
    in_flight: FuturesUnordered<BoxFuture<'static, (Delivery, Result<Outcome, Error>)>>,
    /// Dead letters that stay, unsettled until the end of the run.
    held: Vec<Delivery>,
    /// Number of messages that the broker may still send.
    credit: u32,
    rate_limit: RateLimit,
    stop: BoxFuture<'a, ()>,
    progress: Progress,
    on_progress: P,
}

/// A dead letter and its copy, which is sent as soon as the rate limit allows.
struct Waiting {
    address: String,
    letter: Delivery,
    copy: Incoming,
}

/// The next event that a run handles.
// Only one value exists at a time, on the stack. Allocating a box for each message would cost more than the unused space.
#[allow(clippy::large_enum_variant)]
enum Step {
    /// The broker has settled the copy of this dead letter.
    Settled(Delivery, Result<Outcome, Error>),
    /// A dead letter was received.
    Received(Delivery),
    /// The waiting copy may be sent now.
    Due(Waiting),
    /// No message has arrived for the time `idle`.
    Idle,
    /// The caller wants the run to end.
    Stop,
}

impl<'a, P: FnMut(&Progress)> Run<'a, P> {
    /// Opens the links of a run.
    async fn begin(
        connection: Connection,
        options: &'a ConnectOptions,
        plan: &'a Redrive,
        stop: BoxFuture<'a, ()>,
        on_progress: P,
    ) -> Result<Self, Error> {
        let mut senders = HashMap::new();
        if let Target::Address(address) = &plan.to {
            // Opens the sender first, so that a wrong target fails the run before a message is received.
            senders.insert(address.clone(), Some(connection.sender(address).await?));
        }
        let receiver = Receiver::attach_without_credit(connection.clone(), &address::queue(&plan.from)).await?;
        Ok(Self {
            plan,
            user: &options.username,
            id: format!("{:016x}", rand::random::<u64>()),
            connection,
            receiver,
            senders,
            in_flight: FuturesUnordered::new(),
            held: Vec::new(),
            credit: 0,
            rate_limit: RateLimit::new(plan.rate, Instant::now()),
            stop,
            progress: Progress::default(),
            on_progress,
        })
    }

    /// Moves the messages, releases the ones that stay, and closes the links.
    async fn finish(mut self) -> Result<Report, Failed> {
        let ended = self.move_messages().await;
        // If the connection was lost, the broker returns the held messages to the queue by itself.
        let mut released = Ok(());
        for letter in std::mem::take(&mut self.held) {
            released = released.and(self.receiver.release(&letter).await);
        }
        // Closes the link before the connection, so that no settlement is lost on its way to the broker.
        released = released.and(self.receiver.close().await);
        for sender in self.senders.into_values().flatten() {
            let _ = sender.close().await;
        }
        let progress = self.progress;
        match ended.and_then(|end| released.map(|()| end)) {
            Ok(end) => Ok(Report { progress, end }),
            Err(error) => Err(Failed { progress, error }),
        }
    }

    /// Moves messages until the run has to end and no copy is in flight.
    async fn move_messages(&mut self) -> Result<End, Error> {
        let mut waiting: Option<Waiting> = None;
        let mut end: Option<Result<End, Error>> = None;
        let mut last_step_at = Instant::now();
        loop {
            let busy = !self.in_flight.is_empty() || waiting.is_some();
            end = end.or_else(|| self.reached_limit(busy).map(Ok));
            if end.is_some() {
                if let Some(Waiting { letter, .. }) = waiting.take() {
                    self.receiver.release(&letter).await?;
                }
            } else {
                self.renew_credit(waiting.is_some()).await?;
            }
            let may_receive = end.is_none() && waiting.is_none() && self.credit > 0;
            let step = select! {
                biased;
                () = &mut self.stop, if end.is_none() => Step::Stop,
                Some((letter, outcome)) = self.in_flight.next() => Step::Settled(letter, outcome),
                Some(due) = take_when_due(self.rate_limit.due(), &mut waiting) => Step::Due(due),
                received = self.receiver.recv(), if may_receive => Step::Received(received?),
                () = sleep_until(last_step_at + self.plan.idle), if may_receive && !busy => Step::Idle,
                else => match end {
                    Some(end) => return end,
                    // Cannot happen: without credit and without messages in flight, a limit is reached, and `reached_limit` has
                    // set `end`.
                    None => return Err(Error::Protocol("a redrive waits for nothing".to_owned())),
                },
            };
            last_step_at = Instant::now();
            match step {
                Step::Settled(letter, outcome) => {
                    let failed = self.settle(&letter, outcome).await;
                    end = failed.err().map(Err).or(end);
                }
                Step::Received(letter) => {
                    self.credit -= 1;
                    waiting = self.prepare(letter).await?;
                }
                Step::Due(due) => {
                    let failed = self.send(due).await;
                    end = failed.err().map(Err).or(end);
                }
                Step::Idle => end = Some(Ok(End::QueueEnd)),
                Step::Stop => end = Some(Ok(End::Stopped)),
            }
        }
    }

    /// Returns the limit that ends the run, if one is reached. `busy` means that a copy is in flight or waits to be sent.
    fn reached_limit(&self, busy: bool) -> Option<End> {
        if self.held.len() >= self.plan.max_held as usize {
            return Some(End::TooManyHeld);
        }
        (!busy && self.plan.limit.is_some_and(|limit| self.progress.moved >= limit)).then_some(End::Limit)
    }

    /// Gives the broker credit for as many messages as the window, `max_held` and `limit` allow.
    async fn renew_credit(&mut self, is_waiting: bool) -> Result<(), Error> {
        let moving = u32::try_from(self.in_flight.len()).unwrap_or(u32::MAX).saturating_add(u32::from(is_waiting));
        let held = u32::try_from(self.held.len()).unwrap_or(u32::MAX);
        let remaining = self.plan.limit.map_or(u64::MAX, |limit| limit.saturating_sub(self.progress.moved + u64::from(moving)));
        let room = MAX_IN_FLIGHT.saturating_sub(moving).min(self.plan.max_held.saturating_sub(held));
        let room = room.min(u32::try_from(remaining).unwrap_or(u32::MAX));
        // Does not renew the credit for each message, because that costs a frame.
        if room > 0 && self.credit <= room / 2 {
            self.receiver.grant(room).await?;
            self.credit = room;
        }
        Ok(())
    }

    /// Decides whether to move a dead letter. Returns its copy, or `None` if the dead letter stays.
    async fn prepare(&mut self, letter: Delivery) -> Result<Option<Waiting>, Error> {
        let Delivery { info, connection_number, content } = letter;
        // Keeps only the data that is needed to settle the delivery, because many deliveries may be held.
        let letter = Delivery { info, connection_number, content: Err(String::new()) };
        let Ok(message) = content else { return Ok(self.hold(letter, |progress| &mut progress.unreadable)) };
        if is_sent_by_run(&message, &self.id) {
            return Ok(self.hold(letter, |progress| &mut progress.dead_lettered_again));
        }
        let filter = self.plan.filter.as_ref();
        if filter.is_some_and(|filter| !filter.matches(&to_filter_message(&message), jiff::Timestamp::now())) {
            return Ok(self.hold(letter, |progress| &mut progress.not_matched));
        }
        if !self.plan.impersonates && has_other_user_id(&message, self.user) {
            return Ok(self.hold(letter, |progress| &mut progress.of_other_users));
        }
        let address = match &self.plan.to {
            Target::Address(address) => Some(address.clone()),
            Target::Source => source_queue(&message, &self.plan.from).map(|queue| address::queue(&queue)),
        };
        match address {
            Some(address) if self.open_sender(&address).await? => {
                Ok(Some(Waiting { address, letter, copy: copy_for_run(message, &self.id) }))
            }
            _ => Ok(self.hold(letter, |progress| &mut progress.without_queue)),
        }
    }

    /// Opens a link to `address` if none is open. Returns false if there is no such queue: the run then continues with the dead
    /// letters of other queues.
    async fn open_sender(&mut self, address: &str) -> Result<bool, Error> {
        match self.senders.entry(address.to_owned()) {
            Entry::Occupied(known) => Ok(known.get().is_some()),
            Entry::Vacant(unknown) => match self.connection.sender(address).await {
                Ok(sender) => {
                    unknown.insert(Some(sender));
                    Ok(true)
                }
                Err(Error::Refused { condition, .. }) if condition == "amqp:not-found" => {
                    unknown.insert(None);
                    Ok(false)
                }
                Err(error) => Err(error),
            },
        }
    }

    /// Keeps a dead letter unsettled until the end of the run, and counts it.
    fn hold(&mut self, letter: Delivery, count: impl FnOnce(&mut Progress) -> &mut u64) -> Option<Waiting> {
        self.held.push(letter);
        *count(&mut self.progress) += 1;
        (self.on_progress)(&self.progress);
        None
    }

    async fn send(&mut self, Waiting { address, letter, copy }: Waiting) -> Result<(), Error> {
        self.rate_limit.record_sent(Instant::now());
        let Some(Some(sender)) = self.senders.get_mut(&address) else {
            return Err(Error::Protocol(format!("there is no link to {address}")));
        };
        match sender.forward(copy).await {
            Ok(pending) => {
                self.in_flight.push(pending.outcome().map(|outcome| (letter, outcome)).boxed());
                Ok(())
            }
            Err(error) => self.release(&letter, error).await,
        }
    }

    /// Accepts a dead letter if the broker has accepted its copy, and only then.
    async fn settle(&mut self, letter: &Delivery, outcome: Result<Outcome, Error>) -> Result<(), Error> {
        match outcome.and_then(Outcome::accepted) {
            Ok(()) => {
                self.receiver.accept(letter).await?;
                self.progress.moved += 1;
                (self.on_progress)(&self.progress);
                Ok(())
            }
            Err(error) => self.release(letter, error).await,
        }
    }

    /// Returns a dead letter to the queue after its copy could not be sent, and returns the error.
    async fn release(&mut self, letter: &Delivery, error: Error) -> Result<(), Error> {
        // If the release fails too, the dead letter returns to the queue when the connection ends. The first error says more.
        let _ = self.receiver.release(letter).await;
        Err(error)
    }
}

/// Waits until `at` and takes the waiting copy. Returns `None` at once if no copy waits.
async fn take_when_due(at: Instant, waiting: &mut Option<Waiting>) -> Option<Waiting> {
    if waiting.is_some() {
        sleep_until(at).await;
    }
    waiting.take()
}
