//! Tests tokens, the pseudonymous identifiers that an agency gets for people. A token must identify the same person at every
//! node, including restarted nodes, newly added nodes, and a cluster that was restored from a backup.

use dancu::client::{Client, ClientError};
use dancu::config::Role;
use dancu::proto::registry::person_key::Key;
use dancu::proto::registry::{
    AccessPolicy, Agency, Attribute, ErrorReason, MatchStrength, Operation, PersonKey, ReadOptions, Subject,
};
use dancu_harness::people::{citizen, personal_id};
use dancu_harness::{Cluster, TIMEOUT, api, eventually};

use crate::cluster::backup::{backed_up, burn, newest, restore};
use crate::cluster::permissions::{claim, client, policy, verifies};
use crate::cluster::policy::{NAME, create, refused};

/// Authorizes two agencies that identify people by token.
async fn shops(cluster: &Cluster) {
    let verify = verifies(&[(Attribute::FullName, MatchStrength::Canonical)]);
    let sale = AccessPolicy { verify, operations: vec![Operation::Token.into()], ..policy("sale", "sale") };
    cluster.only(0).put_policy(sale).await.unwrap();
    for agency_id in ["SHOP1", "SHOP2"] {
        let policies = vec!["sale".to_owned()];
        let agency = Agency { agency_id: agency_id.to_owned(), policies, ..Agency::default() };
        cluster.only(0).put_agency(agency).await.unwrap();
    }
}

fn by_token(token: &str) -> PersonKey {
    Key::Token(token.to_owned()).into()
}

/// The token in the response to a correct claim.
async fn token(shop: &Client, key: PersonKey) -> Result<String, ClientError> {
    let subject =
        Subject { key: Some(key), claims: vec![claim(Attribute::FullName, NAME)], ..Subject::default() };
    let answer = shop.verify(subject, ReadOptions::default()).await?;
    assert!(answer.all_match);
    Ok(answer.resolution.unwrap().token)
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_token_is_the_same_at_every_node_and_after_restarts() {
    let mut cluster = Cluster::start_with(3, 1, super::snapshot::short_log).await;
    create(&cluster, citizen(1)).await;
    shops(&cluster).await;
    let by_id = || api::by_id(&personal_id(1));
    let first = token(&client(&cluster, 0, "SHOP1", "sale"), by_id()).await.unwrap();
    for node in &mut cluster.fleet.nodes {
        node.kill().unwrap();
    }
    for node in &mut cluster.fleet.nodes {
        node.start().unwrap();
    }
    for node in 0..4 {
        cluster.node(node).wait_serving(TIMEOUT).unwrap();
        cluster.ready(node).await;
    }
    // Enough writes that a new node gets a snapshot.
    for n in 2..40 {
        create(&cluster, citizen(n)).await;
    }
    cluster.only(0).trigger_snapshot().await.unwrap();
    let new = cluster.add("province-2", Role::Provincial).await;
    for node in [0, 1, 2, 3, new] {
        let [mine, other] = ["SHOP1", "SHOP2"].map(|shop| client(&cluster, node, shop, "sale"));
        assert_eq!(token(&mine, by_id()).await.unwrap(), first, "node {node}");
        assert_eq!(token(&mine, by_token(&first)).await.unwrap(), first, "node {node}");
        assert_ne!(token(&other, by_id()).await.unwrap(), first);
        assert_eq!(refused(token(&other, by_token(&first)).await), ErrorReason::PersonNotFound);
    }
    cluster.assert_not_logged(&[&first]);
    cluster.assert_no_errors();
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "slow"]
async fn cluster_token_is_restored_from_a_backup() {
    let folder = tempfile::tempdir().unwrap();
    let (to, key) = (folder.path().join("backup"), folder.path().join("backup.key"));
    std::fs::create_dir(&to).unwrap();
    let (to, key) = (to.to_str().unwrap(), key.to_str().unwrap());
    let mut cluster = backed_up(3, to, key).await;
    shops(&cluster).await;
    create(&cluster, citizen(1)).await;
    let first = token(&client(&cluster, 0, "SHOP1", "sale"), api::by_id(&personal_id(1))).await.unwrap();
    let revision = cluster.status(0).await.revision;
    eventually("the backup to hold all", TIMEOUT, async || newest(to).filter(|held| *held >= revision)).await;
    burn(&mut cluster);
    restore(&mut cluster, to, key).await;
    assert_eq!(token(&client(&cluster, 0, "SHOP1", "sale"), by_token(&first)).await.unwrap(), first);
}
