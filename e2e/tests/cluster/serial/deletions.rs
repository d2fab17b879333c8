//! A short run of `make deletions`.

use anyhow::{Result, ensure};
use entente_e2e::deletions::campaign::{Campaign, run};
use entente_e2e::random::seed;
use entente_e2e::test_context::with_test_context;

#[tokio::test]
async fn i1_i4_no_message_goes_with_its_queue_and_each_queue_goes() -> Result<()> {
    with_test_context("deletions", async |context| {
        let directory = std::env::temp_dir().join(format!("entente-{}", context.namespace));
        let campaign = Campaign { deletions: 48, queues: 8, kill_within: 30, seed: seed()?, directory };
        let totals = run(context, &campaign).await?;
        println!("{}", totals.summary());
        totals.ensure_no_loss()?;
        ensure!(totals.deletions.len() == 48, "not all were done");
        std::fs::remove_dir_all(&campaign.directory)?;
        Ok(())
    })
    .await
}
