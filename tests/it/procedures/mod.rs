//! A seeded operator follows the manual's procedures in a random order, with the command line, real nodes and load.
//!
//! After each procedure, every member must serve, and the cluster must have every acknowledged write, the audit record of every
//! answered read, every withdrawal of access, and its retention period. A disaster may lose only what the commands reported before it was confirmed. At any
//! time, a search lists each read that was listed before, or says that it is incomplete.
//!
//! `scripts/faults/procedures` runs many seeds. A seed fixes the procedures and their targets, but not the timing.

mod decisions;
mod disasters;
mod load;
mod mishaps;
mod site;

use std::collections::BTreeSet;

use dancu::cli::lab::fleet::master_key;
use dancu::config::Role;
use dancu::proto::cluster::EncryptionState;
use dancu::storage::sealing::MasterKey;
use dancu_testkit::seeds::{repeat, seeds};
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;

use self::site::{Site, until};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Procedure {
    Add,
    Remove,
    ReplaceVoter,
    RotateKeys,
    Drill,
    TestRestore,
    Restore,
    Recover,
    FlipBit,
    DeleteSegment,
    DeleteCopy,
    LoseProvince,
    SalvageProvince,
    SalvageVoter,
    ShortenRetention,
    /// Only without TLS, because the certificates are not valid at that time.
    SkewClock,
    /// Only with TLS.
    Revoke,
}

const ALL: [Procedure; 17] = [
    Procedure::FlipBit,
    Procedure::SkewClock,
    Procedure::Revoke,
    Procedure::ShortenRetention,
    Procedure::DeleteCopy,
    Procedure::SalvageProvince,
    Procedure::LoseProvince,
    Procedure::SalvageVoter,
    Procedure::DeleteSegment,
    Procedure::TestRestore,
    Procedure::Add,
    Procedure::Remove,
    Procedure::ReplaceVoter,
    Procedure::RotateKeys,
    Procedure::Restore,
    Procedure::Drill,
    Procedure::Recover,
];

/// The procedures that are possible with or without TLS.
fn possible(has_tls: bool) -> Vec<Procedure> {
    let impossible = if has_tls { Procedure::SkewClock } else { Procedure::Revoke };
    ALL.into_iter().filter(|it| *it != impossible).collect()
}

async fn operate(procedures: &[Procedure], rng: ChaCha8Rng, has_tls: bool) {
    let mut site = Site::start(rng, has_tls).await;
    for procedure in procedures {
        println!("{procedure:?}");
        site.withdraw_access();
        match procedure {
            Procedure::Add => site.add(Role::Provincial).await,
            Procedure::Remove => site.remove(Role::Provincial).await,
            Procedure::ReplaceVoter => {
                site.add(Role::Central).await;
                site.remove(Role::Central).await;
            }
            Procedure::RotateKeys => site.rotate_keys().await,
            Procedure::Drill => {
                site.backed_up().await;
                site.run("backup drill backup --key backup.key");
            }
            Procedure::TestRestore => site.test_restore().await,
            Procedure::Restore => site.lose_all_disks().await,
            Procedure::Recover => site.lose_quorum().await,
            Procedure::FlipBit => site.damage(false).await,
            Procedure::DeleteSegment => site.damage(true).await,
            Procedure::DeleteCopy => site.delete_copy().await,
            Procedure::LoseProvince => site.remove_stopped(Role::Provincial, false).await,
            Procedure::SalvageProvince => site.remove_stopped(Role::Provincial, true).await,
            Procedure::SalvageVoter => site.remove_stopped(Role::Central, true).await,
            Procedure::ShortenRetention => site.shorten_retention().await,
            Procedure::Revoke => site.revoke_operator().await,
            Procedure::SkewClock => site.skew_clock().await,
        }
        site.refill().await;
        site.verify().await;
    }
}

impl Site {
    /// Removes a node, and deletes its data as the command advises.
    async fn remove(&mut self, role: Role) {
        let node = self.choose(role);
        self.members.retain(|member| *member != node);
        assert_eq!(self.retry(&format!("cluster remove n{node}")).await["drained"], true);
        self.destroy(node);
    }

    /// Kills a node under load, and removes it. A disk that has survived is deleted once the salvage says that it may be.
    async fn remove_stopped(&mut self, role: Role, has_disk: bool) {
        let node = self.choose(role);
        let node_id = self.status(node).await.member.unwrap().node_id;
        // Without a checkpoint, the cluster would not know the key that proves the salvaged records.
        self.retry(&format!("audit checkpoint -e {}", self.fleet.nodes[node].client_address())).await;
        self.fleet.nodes[node].kill().unwrap();
        self.members.retain(|member| *member != node);
        self.callers.remove(&node);
        assert_eq!(self.retry(&format!("cluster remove {node_id} --force")).await["drained"], false);
        if has_disk {
            self.retry(&format!("audit salvage --config n{node}.toml")).await;
        }
        self.destroy(node);
        for voter in self.with_role(Role::Central) {
            until(async || {
                let (_, coverage) = self.trail(voter).await?;
                let mut gaps = coverage.iter().filter(|log| log.node_id == node_id).flat_map(|log| &log.gaps);
                (gaps.any(|gap| gap.open_ended) != has_disk)
                    .then_some(())
                    .ok_or(format!("n{voter} is wrong about the end: {coverage:?}"))
            })
            .await;
        }
        if !has_disk {
            self.await_equal_copies(node_id).await;
            self.forget_reported_reads(self.with_role(Role::Central)[0], 0).await;
        }
    }

    /// Waits until the voters have exchanged the last records of a lost node. Those are unsigned, so a salvage could not recover them
    /// if the next procedure killed the only voter that has them.
    async fn await_equal_copies(&self, node_id: u64) {
        until(async || {
            let mut sizes = BTreeSet::new();
            for voter in self.with_role(Role::Central) {
                let (_, coverage) = self.trail(voter).await?;
                sizes.insert(coverage.iter().filter(|log| log.node_id == node_id).map(|log| log.held).max());
            }
            (sizes.len() == 1).then_some(()).ok_or(format!("the copies of log {node_id} differ: {sizes:?}"))
        })
        .await;
    }

    async fn rotate_keys(&mut self) {
        let node = *self.members.choose(&mut self.rng).unwrap();
        let old = self.config(node).encryption.key_file.unwrap();
        let new = master_key(&old.with_file_name(format!("{}.key", self.rng.random::<u64>()))).unwrap();
        self.configure(node, |config| {
            config.encryption.previous_key_file = config.encryption.key_file.replace(new.clone());
        });
        self.restart(node).await;
        let key = MasterKey::read(&new).unwrap();
        until(async || {
            let status = self.status(node).await.encryption.unwrap();
            let is_done = status.state() == EncryptionState::Encrypted
                && status.master_key_fingerprint == key.fingerprint();
            is_done.then_some(()).ok_or(format!("the rotation is stuck: {status:?}"))
        })
        .await;
        self.configure(node, |config| config.encryption.previous_key_file = None);
        std::fs::remove_file(old).unwrap();
        self.restart(node).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn each_procedure_keeps_production_and_its_data() {
    for has_tls in [false, true] {
        operate(&possible(has_tls), ChaCha8Rng::seed_from_u64(0), has_tls).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs an optimized binary"]
async fn random_procedures_keep_production_and_its_data() {
    for seed in seeds(3) {
        println!("{}", repeat(seed));
        let mut rng = ChaCha8Rng::seed_from_u64(seed);
        let has_tls = !seed.is_multiple_of(4);
        let procedures = [(); 4].map(|()| *possible(has_tls).choose(&mut rng).unwrap());
        operate(&procedures, rng, has_tls).await;
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn province_fetches_its_lost_oldest_segment() {
    Site::start(ChaCha8Rng::seed_from_u64(0), false).await.delete_oldest_segment().await;
}
