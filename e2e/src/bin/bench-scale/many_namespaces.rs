//! Measures many namespaces that come and go, each with two Queues and a Client.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use anyhow::Result;
use entente_core::client::access::front_exchanges;
use entente_core::client::password_hash::PasswordHash;
use entente_core::client::users::{Permission, UserAction};
use entente_core::topology::plan::Action;
use entente_crds::Queue;
use entente_e2e::bare_requests::{self, Planner, Request};
use entente_e2e::report::Report;
use entente_e2e::tenants::{Tenants, queues};
use jiff::Timestamp;

use super::idle_and_restart::{measure_idle, measure_repair, measure_usage, restart};
use super::rate::report_rate;

/// Number of namespaces for each baseline.
const BASELINE: u32 = 48;
/// Number of Entente's objects in a namespace.
const OBJECTS: usize = 3;

pub async fn measure(count: usize, report: &mut Report) -> Result<()> {
    let tenants = Tenants::begin().await?;
    let outcome = measure_all(&tenants, count, report).await;
    let removed = tenants.remove(0..count).await;
    outcome.and(removed.map(drop))
}

async fn measure_all(tenants: &Tenants, count: usize, report: &mut Report) -> Result<()> {
    let (case, cluster) = (format!("namespaces {count}"), &tenants.cluster);
    measure_usage(cluster, &format!("{case} before"), Duration::from_secs(15), report).await?;
    let empty = baseline(tenants).await?;
    let begin = Timestamp::now();
    tenants.create(0..count).await?;
    let (complete, ready) = (tenants.wait_complete().await?, tenants.wait_ready().await?);
    measure_idle(cluster, &case, report).await?;
    restart(cluster, &case, count * OBJECTS, report).await?;
    measure_repair(&tenants.broker, &format!("{}-0", tenants.label), "mails", &case, report).await?;
    let bare = [empty, baseline(tenants).await?];
    report_rate(report, &case, count, bare, [ready, complete].map(|end| end.duration_since(begin)), ">= 0.7")?;

    for (half, numbers, left) in [("first", 0..count / 2, count - count / 2), ("second", count / 2..count, 0)] {
        let (case, begin) = (format!("{case} {half} half"), Instant::now());
        report.add(&case, "gone_seconds", "s", tenants.remove(numbers).await?.as_secs_f64(), "");
        tenants.wait_virtual_hosts_left(left).await?;
        report.add(&case, "nothing_left_seconds", "s", begin.elapsed().as_secs_f64(), "<= 3600");
    }
    measure_usage(cluster, &format!("{case} afterwards"), Duration::from_mins(1), report).await.map(drop)
}

/// Returns the time that the broker alone takes for one namespace.
async fn baseline(tenants: &Tenants) -> Result<Duration> {
    let names = (0..BASELINE).map(|number| format!("{}-bare-{number}", tenants.label));
    let lists: Vec<_> = names.clone().map(|name| requests(&name)).collect::<Result<_>>()?;
    let took = bare_requests::send(&tenants.broker, &lists).await;
    let removal = |name: String| {
        vec![Request::User(UserAction::Delete { user: name.clone() }), Request::Topology(name, Action::DeleteVirtualHost)]
    };
    bare_requests::send(&tenants.broker, &names.map(removal).collect::<Vec<_>>()).await?;
    Ok(took? / BASELINE)
}

fn requests(name: &str) -> Result<Vec<Request>> {
    let (mut planner, mut requests) = Planner::new(name)?;
    for (queue, spec) in queues() {
        requests.extend(planner.object::<Queue>(&queue, &spec)?);
    }
    requests.extend(planner.desired(&front_exchanges(&["orders".to_owned()].into()))?);
    let permission = Permission { configure: "^$".into(), write: "^queue\\.orders$".into(), read: "^orders$".into() };
    requests.extend([
        Request::User(UserAction::Put {
            user: name.into(),
            password_hash: PasswordHash::new(String::new()),
            tags: BTreeSet::new(),
        }),
        Request::User(UserAction::SetPermission { user: name.into(), virtual_host: name.into(), permission }),
    ]);
    Ok(requests)
}
