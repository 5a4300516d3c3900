//! Tests what DiscloseAccesses reveals to people about accesses to their data.

use dancu_proto::registry::audit_client::AuditClient;
use dancu_proto::registry::{
    AccessHistoryRequest, AccessRecord, AccessedPerson, DiscloseAccessesRequest, DiscloseAccessesResponse,
};

use super::audit::{asked, key, lan};
use super::*;

const READS: usize = 6;

/// All accesses, page by page, and the tokens of the pages.
async fn disclosed(trail: &mut AuditClient<Channel>, uid: u64) -> (Vec<AccessRecord>, Vec<bytes::Bytes>) {
    let (mut accesses, mut tokens) = (Vec::new(), Vec::new());
    let mut request = DiscloseAccessesRequest { key: key(uid), limit: 2, ..Default::default() };
    loop {
        let answer = trail.disclose_accesses(request.clone()).await.unwrap().into_inner();
        let DiscloseAccessesResponse { accesses: page, next_page, .. } = answer;
        assert!(page.len() == 2 || next_page.is_empty(), "a page without withheld accesses is as long");
        accesses.extend(page.into_iter().filter_map(|of| of.access));
        if next_page.is_empty() {
            return (accesses, tokens);
        }
        tokens.push(next_page.clone());
        request.page = next_page;
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn withheld_accesses_leave_no_trace_in_what_people_learn() {
    let server = Server::ready(LimitsConfig::default()).await;
    let (uid, _) = server.create("w-1", lan()).await.unwrap();
    let withheld = |until_ms| AccessRecord {
        caller: "agency G01".to_owned(),
        method: "PopulationRegistry/ReadPerson".to_owned(),
        persons: vec![AccessedPerson { uid, ..AccessedPerson::default() }],
        withheld_until_ms: until_ms,
        ..AccessRecord::default()
    };
    let audit = server.node.audit().unwrap();
    for number in 0..READS {
        for _ in 0..3 {
            audit.record(withheld(u64::MAX)).unwrap();
        }
        let read =
            ReadPersonRequest { context: Some(asked(&format!("r-{number}"))), key: key(uid), options: None };
        server.registry().read_person(read).await.unwrap();
    }
    let mut trail = AuditClient::new(server.channel.clone());
    let (accesses, tokens) = disclosed(&mut trail, uid).await;
    assert_eq!(accesses.len(), READS + 1, "the reads and the creation: {accesses:?}");
    for access in accesses.iter().filter(|access| access.persons[0].write.is_none()) {
        let context = access.context.clone().unwrap();
        assert_eq!((context.purpose.as_str(), context.procedure_code.as_str()), ("a permit", "1.000000"));
        assert!(context.officer_id.is_empty() && context.request_id.is_empty(), "{context:?}");
    }
    for (token, last) in tokens.iter().zip(accesses.iter().skip(1).step_by(2)) {
        assert_eq!(token[..8], last.time_ms.to_be_bytes(), "a token names an access that was shown");
    }

    // An auditor sees all accesses. The person sees a withheld one once its period has ended.
    let history = AccessHistoryRequest { key: key(uid), limit: 500, ..AccessHistoryRequest::default() };
    let all = trail.access_history(history).await.unwrap().into_inner().accesses;
    assert_eq!(all.iter().filter(|access| access.withheld_until_ms == u64::MAX).count(), 3 * READS);
    audit.record(withheld(1)).unwrap();
    server.read(Key::PersonUid(uid), ReadOptions::default()).await.unwrap();
    let (accesses, _) = disclosed(&mut trail, uid).await;
    assert_eq!(accesses.iter().filter(|access| access.withheld_until_ms == 1).count(), 1);
    server.shutdown().await;
}
