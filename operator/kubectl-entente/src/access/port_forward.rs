//! Forwards a local port to a port of a pod, as `kubectl port-forward` does.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context, Result};
use k8s_openapi::api::core::v1::Pod;
use kube::Api;
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt, copy_bidirectional};
use tokio::net::TcpListener;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep};

const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// A local port that leads to a port of a pod, until the value is dropped.
#[derive(Debug)]
pub struct PortForward {
    pub address: SocketAddr,
    task: JoinHandle<()>,
}

impl PortForward {
    /// Opens any free port of this machine. Only programs on this machine can connect to the port.
    ///
    /// Until `retry_until`, a connection that the pod closes without an answer is made again, unnoticed by the local program.
    pub async fn open(pods: Api<Pod>, pod: &str, port: u16, retry_until: Instant) -> Result<Self> {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.context("no local port can be opened")?;
        let address = listener.local_addr()?;
        let pod = pod.to_owned();
        let task = tokio::spawn(async move {
            while let Ok((local, _)) = listener.accept().await {
                let (pods, pod) = (pods.clone(), pod.clone());
                // After an error the local program sees a closed connection, and reports that.
                tokio::spawn(async move {
                    local.set_nodelay(true)?;
                    forward(local, || connect(&pods, &pod, port), retry_until).await
                });
            }
        });
        Ok(Self { address, task })
    }
}

impl Drop for PortForward {
    fn drop(&mut self) {
        self.task.abort();
    }
}

trait Stream: AsyncRead + AsyncWrite + Unpin {}
impl<T: AsyncRead + AsyncWrite + Unpin> Stream for T {}

async fn connect(pods: &Api<Pod>, pod: &str, port: u16) -> Result<impl Stream + use<>> {
    pods.portforward(pod, &[port]).await?.take_stream(port).context("the port was not forwarded")
}

/// Copies both ways. A forwarded port is open even if nothing listens in the pod: only an answer shows that the way is there.
async fn forward<S, F>(mut local: impl Stream, mut connect: impl FnMut() -> F, retry_until: Instant) -> Result<()>
where
    S: Stream,
    F: Future<Output = Result<S>>,
{
    let (mut unanswered, mut answer) = (Vec::new(), Vec::new());
    let mut remote = connect().await?;
    let mut written = 0;
    while answer.is_empty() && Instant::now() < retry_until {
        // If this fails, the read below tells.
        let _ = remote.write_all(unanswered.get(written..).unwrap_or_default()).await;
        written = unanswered.len();
        tokio::select! {
            read = local.read_buf(&mut unanswered) => if read? == 0 { break },
            read = remote.read_buf(&mut answer) => if read.unwrap_or(0) == 0 {
                sleep(RETRY_INTERVAL).await;
                (remote, written) = (connect().await?, 0);
            },
        }
    }
    remote.write_all(unanswered.get(written..).unwrap_or_default()).await?;
    local.write_all(&answer).await?;
    copy_bidirectional(&mut local, &mut remote).await?;
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use tokio::io::duplex;

    use super::*;

    /// Says hello to a pod that closes its first connections, and echoes once on later ones. Returns what came back, and the
    /// number of connections.
    async fn hello(closed: u32, retry: Duration) -> (String, u32) {
        let (mut program, local) = duplex(64);
        let connections = Cell::new(0);
        let connect = || {
            let (remote, mut pod) = duplex(64);
            if connections.replace(connections.get() + 1) >= closed {
                tokio::spawn(async move {
                    let mut heard = [0; 5];
                    pod.read_exact(&mut heard).await.unwrap();
                    pod.write_all(&heard).await.unwrap();
                });
            }
            async { Ok(remote) }
        };
        let talk = async {
            program.write_all(b"hel").await.unwrap();
            tokio::task::yield_now().await;
            let _ = program.write_all(b"lo").await;
            let mut answer = String::new();
            program.read_to_string(&mut answer).await.unwrap();
            drop(program);
            answer
        };
        let (answer, _) = tokio::join!(talk, forward(local, connect, Instant::now() + retry));
        (answer, connections.get())
    }

    #[tokio::test]
    async fn a_pod_that_listens_late_gets_all_that_was_sent_once() {
        assert_eq!(hello(2, Duration::from_mins(1)).await, ("hello".to_owned(), 3));
    }

    #[tokio::test]
    async fn a_connection_that_was_answered_is_not_made_again() {
        assert_eq!(hello(0, Duration::from_mins(1)).await, ("hello".to_owned(), 1));
        assert_eq!(hello(0, Duration::ZERO).await, ("hello".to_owned(), 1));
    }

    #[tokio::test]
    async fn a_pod_that_never_answers_is_given_up() {
        assert_eq!(hello(u32::MAX, Duration::ZERO).await, (String::new(), 1));
        assert_eq!(hello(u32::MAX, RETRY_INTERVAL).await.0, "");
    }
}
