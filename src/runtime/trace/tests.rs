//! Tests the log of slow calls on a paused clock, by reading the lines that it writes.

use futures::FutureExt;
use hyper::HeaderMap;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use super::*;
use crate::config::LogFormat;
use crate::telemetry::Capture;

fn ms(millis: u64) -> Duration {
    Duration::from_millis(millis)
}

/// The fields of each line, without those that every line has.
fn lines(log: &Capture) -> Vec<Value> {
    let fields = |line: &str| {
        let mut line: Value = serde_json::from_str(line).unwrap();
        assert_eq!((&line["level"], &line["message"]), (&json!("WARN"), &json!("slow call")));
        let common = ["timestamp", "level", "message", "target", "method"];
        line.as_object_mut().unwrap().retain(|key, _| !common.contains(&key.as_str()));
        line
    };
    log.take().lines().map(fields).collect()
}

async fn wait(stage: Stage, millis: u64) {
    let _stage = enter(stage);
    sleep(ms(millis)).await;
}

/// Serves a call that may take `timeout_ms`.
async fn call(metrics: &Arc<Metrics>, timeout_ms: u64, work: impl Future<Output = ()>) {
    let trace = Trace::start(metrics.clone(), "Test/Call", Ids::default());
    let serving = async {
        admitted(Instant::now() + ms(timeout_ms));
        work.await;
    };
    trace.scope(serving).await;
    trace.finish("OK");
}

#[test]
fn stages_are_listed_in_the_order_of_declaration() {
    assert!(Stage::ALL.iter().enumerate().all(|(position, (stage, _))| *stage as usize == position));
}

#[tokio::test(start_paused = true)]
async fn every_stage_is_logged_under_its_name() {
    let (log, metrics) = (Capture::start(LogFormat::Json, "info"), Arc::default());
    for (stage, name) in Stage::ALL {
        call(&metrics, 5000, wait(stage, 1000)).await;
        let expected = json!({ "code": "OK", "total_ms": 1000, "slowest": name, format!("{name}_ms"): 1000 });
        assert_eq!(lines(&log), [expected]);
        assert!(metrics.encode().contains(&format!("dancu_slow_calls_total{{stage=\"{name}\"}} 1")));
    }
}

#[tokio::test(start_paused = true)]
async fn stages_add_up_when_nested_spawned_or_advanced_by_another_task() {
    let (log, metrics) = (Capture::start(LogFormat::Json, "info"), Arc::default());
    let work = async {
        identify("r-7", "BANK01");
        let barrier = enter(Stage::ReadBarrier);
        tokio::spawn(inherit(wait(Stage::Forwarding, 100))).await.unwrap();
        drop(barrier);
        tokio::join!(wait(Stage::ReadBarrier, 200), wait(Stage::ReadBarrier, 210));
        let queued = enter(Stage::Queue);
        let progress = queued.progress();
        sleep(ms(300)).await;
        progress.advance(Stage::Queue, Stage::Commit);
        sleep(ms(400)).await;
        drop(queued);
        progress.advance(Stage::Commit, Stage::Decide);
        sleep(ms(40)).await;
    };
    call(&metrics, 5000, work).await;
    let expected = json!({
        "code": "OK", "total_ms": 1050, "slowest": "commit", "request_id": "r-7", "agency_id": "BANK01",
        "forwarding_ms": 100, "read_barrier_ms": 200, "queue_ms": 300, "commit_ms": 400, "work_ms": 50,
    });
    assert_eq!(lines(&log), [expected]);
}

#[tokio::test(start_paused = true)]
async fn call_is_slow_from_the_threshold_or_from_half_of_its_timeout() {
    let (log, metrics) = (Capture::start(LogFormat::Json, "info"), Arc::<Metrics>::default());
    for (threshold_ms, timeout_ms, took_ms, is_slow) in [
        (1000, 5000, 999, false),
        (1000, 5000, 1000, true),
        (1000, 200, 99, false),
        (1000, 200, 100, true),
        (1000, 0, 9, false),
        (5, 5000, 5, true),
        (0, 200, 60_000, false),
    ] {
        metrics.slow_log.set_threshold_ms(threshold_ms);
        call(&metrics, timeout_ms, wait(Stage::Disk, took_ms)).await;
        assert_eq!(lines(&log).len(), usize::from(is_slow), "{threshold_ms} {timeout_ms} {took_ms}");
    }
    metrics.slow_log.set_threshold_ms(1000);
    let background = async {
        current().unwrap().exempt();
        wait(Stage::Disk, 2000).await;
    };
    call(&metrics, 5000, background).await;
    assert_eq!(log.take(), "");
}

#[tokio::test(start_paused = true)]
async fn canceled_call_is_logged_although_the_task_that_it_waits_for_hangs() {
    let (log, metrics) = (Capture::start(LogFormat::Json, "info"), Arc::default());
    let mut hung = Progress::default();
    let work = async {
        let queued = enter(Stage::Queue);
        hung = queued.progress();
        std::future::pending::<()>().await;
    };
    timeout(ms(3000), call(&metrics, 60_000, work)).await.unwrap_err();
    let expected = json!({ "code": "CANCELLED", "total_ms": 3000, "slowest": "queue", "queue_ms": 3000 });
    assert_eq!(lines(&log), [expected]);
    hung.advance(Stage::Queue, Stage::Commit);
}

#[tokio::test(start_paused = true)]
async fn only_audit_waits_after_the_response_count() {
    let (log, metrics) = (Capture::start(LogFormat::Json, "info"), Arc::default());
    let (before, trace) = (Instant::now(), Trace::start(metrics, "Test/Call", Ids::default()));
    sleep(ms(600)).await;
    trace.waited_for_audit(before, Instant::now());
    assert_eq!(trace.finish("OK"), ms(600));
    trace.waited_for_audit(before, before + ms(900));
    trace.waited_for_audit(before + ms(5000), before + ms(5400));
    sleep(ms(9000)).await;
    drop(trace);
    let expected = json!({ "code": "OK", "total_ms": 1300, "slowest": "audit_sync", "admission_ms": 600, "audit_sync_ms": 700 });
    assert_eq!(lines(&log), [expected]);
}

#[tokio::test(start_paused = true)]
async fn outage_is_logged_at_a_limited_rate_and_counted_in_full() {
    let (log, metrics) = (Capture::start(LogFormat::Json, "info"), Arc::default());
    futures::future::join_all((0..500).map(|_| call(&metrics, 5000, wait(Stage::Commit, 2000)))).await;
    assert_eq!(lines(&log).len(), 20);
    assert!(metrics.encode().contains("dancu_slow_calls_total{stage=\"commit\"} 500"));
    for suppressed in [json!(480), Value::Null] {
        call(&metrics, 60_000, wait(Stage::Commit, 10_000)).await;
        assert_eq!(lines(&log)[0]["suppressed"], suppressed);
    }
}

#[tokio::test(start_paused = true)]
async fn caller_cannot_forge_a_field_of_a_text_line() {
    let log = Capture::start(LogFormat::Text, "info");
    let headers =
        HeaderMap::from_iter([("x-request-id".parse().unwrap(), r#"a",code="OK"#.parse().unwrap())]);
    let trace = Trace::start(Arc::default(), "Test/Call", Ids::from_headers(&headers));
    assert_eq!(trace.scope(async { ids() }).now_or_never(), Some(Ids::from_headers(&headers)));
    sleep(ms(1000)).await;
    drop(trace);
    let line = log.take();
    assert!(line.ends_with(" x_request_id=\"a\\\",code=\\\"OK\"\n"), "{line}");
    assert_eq!(ids(), Ids::default(), "there is no call");
}
