//! The seeds of randomized tests. They are fixed by default, so that a result depends only on the code. `DANCU_SEED=N` replays one
//! seed, `DANCU_SEED=random` gives a new one to each test that uses a single seed, and `DANCU_SEEDS` widens a search.

use std::hash::{BuildHasher, RandomState};
use std::ops::Range;
use std::sync::OnceLock;
use std::sync::atomic::{AtomicU64, Ordering};
use std::thread;

use proptest::test_runner::{Config, RngSeed};

/// The seed in `DANCU_SEED`.
pub fn given() -> Option<u64> {
    if is_random() { None } else { number("DANCU_SEED") }
}

/// The given seed, a random one on request, or else 1. Prints the command that reproduces the run.
pub fn seed() -> u64 {
    let seed = if is_random() { random() } else { given().unwrap_or(1) };
    println!("{}", repeat(seed));
    seed
}

/// The seeds for a search: the given one, or `DANCU_SEEDS` consecutive ones from a random start, or else 1 to `by_default`.
pub fn seeds(by_default: u64) -> Range<u64> {
    let (first, count) = match (given(), number("DANCU_SEEDS")) {
        (Some(seed), _) => (seed, 1),
        (None, Some(count)) => (random(), count),
        (None, None) => (1, by_default),
    };
    first..first + count
}

/// Runs the seeds on all processors, until one fails.
///
/// # Panics
/// With the first failure, and the command that reproduces it.
pub fn search(seeds: Range<u64>, run: impl Fn(u64) -> Result<(), String> + Sync) {
    let (next, failure) = (AtomicU64::new(seeds.start), OnceLock::new());
    let work = || {
        while let seed = next.fetch_add(1, Ordering::Relaxed)
            && seed < seeds.end
            && failure.get().is_none()
        {
            if let Err(why) = run(seed) {
                failure.get_or_init(|| (seed, why));
            }
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    if let Some((seed, why)) = failure.get() {
        panic!("{why}\n{}", repeat(*seed));
    }
}

/// The configuration for a property test, seeded by [`seed`].
pub fn random_cases() -> Config {
    Config { failure_persistence: None, rng_seed: RngSeed::Fixed(seed()), ..Config::default() }
}

/// The command that runs the current test with this seed. Call it on the test's own thread, which is named after the test.
pub fn repeat(seed: u64) -> String {
    let thread = thread::current();
    format!("repeat with: DANCU_SEED={seed} scripts/test -E 'test(={})'", thread.name().unwrap_or_default())
}

fn is_random() -> bool {
    std::env::var_os("DANCU_SEED").is_some_and(|value| value == "random")
}

/// A seed that leaves room for any number of consecutive ones.
fn random() -> u64 {
    RandomState::new().hash_one(()) >> 32
}

fn number(variable: &str) -> Option<u64> {
    let value = std::env::var(variable).ok()?;
    Some(value.parse().unwrap_or_else(|_| panic!("{variable} must be a number")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(
        expected = "broken\nrepeat with: DANCU_SEED=7 scripts/test -E 'test(=seeds::tests::failed_search"
    )]
    fn failed_search_says_how_to_repeat_it() {
        search(1..100, |seed| if seed == 7 { Err("broken".to_owned()) } else { Ok(()) });
    }

    #[test]
    fn search_runs_each_seed_once() {
        let sum = AtomicU64::new(0);
        search(3..6, |seed| {
            sum.fetch_add(1 << (8 * seed), Ordering::Relaxed);
            Ok(())
        });
        assert_eq!(sum.into_inner(), 0x0101_0100_0000);
    }
}
