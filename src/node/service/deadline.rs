//! Computes the deadline of a request.
//!
//! gRPC sends the caller's timeout in `grpc-timeout`, measured from the start of the call. The response needs time to travel
//! back, so the server uses a slightly earlier deadline. The caller then receives the cause of a failure instead of timing
//! out itself.

use std::time::Duration;

use dancu_messages::api;
use dancu_proto::grpc_timeout;
use dancu_runtime::config::LimitsConfig;
use tokio::time::Instant;
use tonic::Status;
use tonic::metadata::MetadataMap;

use super::status;

/// The caller's timeout is divided by this number to get the margin that is reserved for sending the response.
const MARGIN_DIVISOR: u32 = 10;
/// The upper limit of that margin.
const LONGEST_MARGIN: Duration = Duration::from_millis(100);

/// The deadline of a request that arrives now.
///
/// # Errors
/// `FIELD_INVALID` when `grpc-timeout` does not have gRPC's format.
pub fn of(metadata: &MetadataMap, limits: &LimitsConfig) -> Result<Instant, Status> {
    let Some(value) = metadata.get("grpc-timeout") else {
        return Ok(Instant::now() + Duration::from_millis(limits.default_deadline_ms));
    };
    let named = value
        .to_str()
        .ok()
        .and_then(grpc_timeout)
        .ok_or_else(|| status::invalid("metadata.grpc-timeout", api::RPC_GRPC_TIMEOUT_INVALID))?;
    Ok(Instant::now() + work_time(named, Duration::from_millis(limits.max_deadline_ms)))
}

/// The deadline of a message that arrives now and states its own timeout; 0 means the default.
pub fn after_ms(timeout_ms: u32, limits: &LimitsConfig) -> Instant {
    Instant::now()
        + match timeout_ms {
            0 => Duration::from_millis(limits.default_deadline_ms),
            ms => work_time(Duration::from_millis(ms.into()), Duration::from_millis(limits.max_deadline_ms)),
        }
}

/// Returns how long the server may work on a request whose caller set the timeout `named`.
fn work_time(named: Duration, longest: Duration) -> Duration {
    let margin = (named / MARGIN_DIVISOR).min(LONGEST_MARGIN);
    (named - margin).min(longest)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn deadline_leaves_time_for_the_answer_and_is_bounded() {
        let longest = Duration::from_secs(60);
        assert_eq!(work_time(Duration::from_millis(200), longest), Duration::from_millis(180));
        assert_eq!(work_time(Duration::from_secs(5), longest), Duration::from_millis(4900));
        assert_eq!(work_time(Duration::from_secs(3600), longest), longest);
        assert_eq!(work_time(Duration::ZERO, longest), Duration::ZERO);
    }

    #[test]
    fn missing_timeout_gets_the_default_and_malformed_is_refused() {
        let limits = LimitsConfig::default();
        let mut metadata = MetadataMap::new();
        let left = of(&metadata, &limits).unwrap() - Instant::now();
        assert!(left > Duration::from_secs(4) && left <= Duration::from_secs(5), "{left:?}");
        metadata.insert("grpc-timeout", "soon".parse().unwrap());
        assert_eq!(of(&metadata, &limits).unwrap_err().code(), tonic::Code::InvalidArgument);
    }
}
