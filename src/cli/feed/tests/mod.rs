//! Tests of the sample feed definition, and of `dancu feed post` against in-process webhook receivers.
//!
//! | file | contents |
//! |---|---|
//! | endpoint.rs | an HTTPS endpoint whose responses the test controls |
//! | answers.rs | tests of how each kind of response is handled |
//! | inbox.rs | an unreliable, deduplicating receiver that maintains a copy of the registry |
//! | truth.rs | a randomized test that the copy in `inbox.rs` converges to the state of the registry |

mod answers;
mod endpoint;
mod inbox;
mod truth;

use dancu_domain::policy::change;

use super::File;

/// The first command in the manual works with the sample file.
#[test]
fn sample_feed_is_permitted_by_the_sample_policies() {
    let sample: File = toml::from_str(include_str!("../../../../cluster/feed.toml")).unwrap();
    assert_eq!(change::feed(&dancu_ui::policy::sample(), &sample.feed(), 1).map(drop), Ok(()));
    assert!(toml::from_str::<File>("name = \"a\"\nfield = []").is_err(), "a misspelt key is refused");
}
