//! The sample feed, and `dancu feed post` against receivers in this process.
//!
//! | file | part |
//! |---|---|
//! | endpoint.rs | an HTTPS endpoint whose answers a test decides |
//! | answers.rs | what each answer leads to |
//! | inbox.rs | a receiver with a copy of the register, which skips what it knows and often fails |
//! | truth.rs | that receiver has the register's truth in the end, whatever happens to it |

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
