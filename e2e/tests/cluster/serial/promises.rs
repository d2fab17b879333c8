//! What a contract promises holds while clocks jump, operators are away or two at once, and old backups are put back.

use anyhow::{Context, Result, ensure};
use entente_crds::ServiceContract;
use entente_e2e::chaos::machine::{processes, signal};
use entente_e2e::chaos::without_operator;
use entente_e2e::cluster::SYSTEM;
use entente_e2e::object::status;
use entente_e2e::operator;
use entente_e2e::test_context::{TestContext, with_test_context};
use entente_e2e::wait::{seconds, wait_for, wait_until};
use futures::future::join;
use jiff::{SignedDuration, Timestamp};
use kube::api::{ObjectMeta, Patch, PatchParams, PostParams};
use serde_json::{Value, json};

use crate::parallel::contracts::{
    NAME, change, contracts, deprecated, got, of_version, sends, spec, subscribe, two_versions, version_is,
};

/// The operator's process, as the kernel cuts its name off.
const PROCESS: &str = "entente-operato";
const NOTICE: SignedDuration = SignedDuration::from_secs(6);
const HOUR: SignedDuration = SignedDuration::from_hours(1);

fn with_notice() -> Value {
    let mut spec = spec(&two_versions());
    spec["lifecycle"] = json!({"minimumDeprecationNotice": "6s", "quietPeriod": "2s"});
    spec
}

async fn v1(context: &TestContext) -> Result<Value> {
    Ok(of_version(&status(&contracts(context).api.get(NAME).await?), "v1").clone())
}

fn time(version: &Value, field: &str) -> Result<Timestamp> {
    let text = version[field].as_str().with_context(|| format!("v1 has no {field}: {version}"))?;
    Ok(text.parse()?)
}

/// As if the clock had gone on by an hour while nobody looked: all that was recorded is an hour earlier.
async fn an_hour_passes(context: &TestContext) -> Result<()> {
    let mut reported = status(&contracts(context).api.get(NAME).await?);
    let versions = reported["versions"].as_array_mut().context("no versions")?;
    for version in versions {
        for field in ["since", "activatedAt", "deprecatedAt", "sunsetAt", "watchedAt", "watchedSince"] {
            if version[field].is_string() {
                version[field] = json!(format!("{:.0}", time(version, field)?.saturating_sub(HOUR)?));
            }
        }
    }
    let patch = Patch::Merge(json!({"status": {"versions": reported["versions"]}}));
    contracts(context).api.patch_status(NAME, &PatchParams::default(), &patch).await?;
    Ok(())
}

/// The notice is over by the clock, and nobody has watched it: it is not over.
#[tokio::test]
async fn i9_a_clock_that_jumps_while_no_operator_runs_shortens_no_notice() -> Result<()> {
    with_test_context("jump", async |context| {
        contracts(context).create_ready(NAME, with_notice()).await?;
        subscribe(context, "mail", "v1").await?;
        change(context, "v1", &deprecated(NOTICE + SignedDuration::from_secs(2))).await?;
        version_is(context, "v1", "is deprecated", |version| version["state"] == "Deprecated").await?;
        without_operator::during(&context.cluster, async || {
            an_hour_passes(context).await?;
            sends(context, "v1", "m1").await
        })
        .await?;
        let back = Timestamp::now();
        let deprecated = time(&v1(context).await?, "deprecatedAt")?;
        ensure!(back.duration_since(deprecated) > HOUR, "the clock did not jump");
        version_is(context, "v1", "is in Sunset", |version| version["state"] == "Sunset").await?;
        let ended = v1(context).await?;
        println!("{back}: an operator is back; in Sunset since {}, noticed {}", ended["since"], ended["noticed"]);
        let noticed: SignedDuration = ended["noticed"].as_str().context("nothing was watched")?.parse()?;
        ensure!(noticed >= NOTICE, "watched for {noticed:#} only");
        ensure!(time(&ended, "since")?.duration_since(back) >= SignedDuration::ZERO, "it ended before anybody was back");
        got(context, "mail", &["m1"]).await
    })
    .await
}

/// An old spec over what is there: no version goes back, and none that is offered vanishes.
async fn nothing_goes_back(context: &TestContext, old: &ServiceContract) -> Result<()> {
    let mut back = contracts(context).api.get(NAME).await?;
    back.spec = old.spec.clone();
    let Err(error) = contracts(context).api.replace(NAME, &PostParams::default(), &back).await else {
        anyhow::bail!("v1 went back to Active")
    };
    ensure!(error.to_string().contains("never back"), "{error}");
    back.spec.versions.retain(|version| version.name == "v1");
    ensure!(contracts(context).api.replace(NAME, &PostParams::default(), &back).await.is_err(), "v2 vanished");
    Ok(())
}

/// A backup brings a contract back without its status, and with dates that are over.
#[tokio::test]
async fn i1_a_backup_that_is_put_back_starts_the_notice_anew_and_takes_nothing_away() -> Result<()> {
    with_test_context("backup", async |context| {
        contracts(context).create_ready(NAME, with_notice()).await?;
        let old = contracts(context).api.get(NAME).await?;
        subscribe(context, "mail", "v1").await?;
        change(context, "v1", &deprecated(NOTICE + SignedDuration::from_secs(1))).await?;
        version_is(context, "v1", "is deprecated", |version| version["state"] == "Deprecated").await?;

        Box::pin(nothing_goes_back(context, &old)).await?;

        // In place of what was lost.
        let lost = contracts(context).api.get(NAME).await?;
        let before = v1(context).await?;
        let put_back = without_operator::during(&context.cluster, async || {
            contracts(context).patch(NAME, json!({"metadata": {"finalizers": null}})).await?;
            contracts(context).delete(NAME).await?;
            contracts(context).wait_deleted(NAME, seconds(10)).await?;
            let metadata = ObjectMeta { name: lost.metadata.name.clone(), ..ObjectMeta::default() };
            let kept = ServiceContract { metadata, spec: lost.spec.clone(), status: None };
            contracts(context).api.create(&PostParams::default(), &kept).await?;
            sends(context, "v2", "m1").await
        });
        // The new notice begins with the first operator pod, and may be over before the last one is ready.
        let during_the_notice = async {
            wait_until("the backup's v1 is deprecated", seconds(60), async || {
                let found = contracts(context).api.get(NAME).await?;
                Ok(found.metadata.uid != lost.metadata.uid && of_version(&status(&found), "v1")["state"] == "Deprecated")
            })
            .await?;
            sends(context, "v1", "m2").await?;
            sends(context, "v2", "m3").await
        };
        let (put_back, during_the_notice) = Box::pin(join(put_back, during_the_notice)).await;
        put_back.and(during_the_notice)?;
        let anew = v1(context).await?;
        ensure!(time(&anew, "deprecatedAt")? > time(&before, "deprecatedAt")?, "its notice did not begin anew: {anew}");
        version_is(context, "v1", "is in Sunset", |version| version["state"] == "Sunset").await?;
        let ended = v1(context).await?;
        println!("deprecated {}, in Sunset {}", ended["deprecatedAt"], ended["since"]);
        ensure!(
            time(&ended, "since")?.duration_since(time(&ended, "deprecatedAt")?) >= NOTICE,
            "the notice was shortened: {ended}"
        );
        got(context, "mail", &["m1", "m2", "m3"]).await
    })
    .await
}

/// A leader that stood still does not know that it leads no more.
#[tokio::test]
async fn i9_two_leaders_for_a_moment_shorten_no_notice() -> Result<()> {
    with_test_context("two-leaders", async |context| {
        contracts(context).create_ready(NAME, with_notice()).await?;
        subscribe(context, "mail", "v1").await?;
        let first = operator::wait_leader(&context.cluster).await?;
        let uid = context.cluster.pods(SYSTEM).get(&first).await?.metadata.uid.context("the pod has no uid")?;
        let stopped = processes(&uid, PROCESS)?;
        signal("STOP", &stopped).await?;
        let outcome: Result<Value> = async {
            let other = async || Ok(operator::leader(&context.cluster).await?.filter(|leader| *leader != first));
            wait_for("another leads", seconds(60), other).await?;
            change(context, "v1", &deprecated(NOTICE + SignedDuration::from_secs(1))).await?;
            version_is(context, "v1", "is deprecated", |version| version["state"] == "Deprecated").await?;
            v1(context).await
        }
        .await;
        // The kubelet may have ended it meanwhile: then there are no two.
        let resumed = signal("CONT", &stopped).await;
        let before = outcome?;
        resumed.context("the leader that stood still did not live to see another")?;
        version_is(context, "v1", "is in Sunset", |version| version["state"] == "Sunset").await?;
        let ended = v1(context).await?;
        println!("deprecated {}, in Sunset {}", ended["deprecatedAt"], ended["since"]);
        ensure!(ended["deprecatedAt"] == before["deprecatedAt"], "it was deprecated twice: {before}, {ended}");
        ensure!(
            time(&ended, "since")?.duration_since(time(&ended, "deprecatedAt")?) >= NOTICE,
            "the notice was shortened: {ended}"
        );
        sends(context, "v2", "m1").await?;
        got(context, "mail", &["m1"]).await?;
        operator::wait_rolled_out(&context.cluster).await
    })
    .await
}
