//! The history that the linearizability checkers examine: calls on records, each with its start time, end time and response.
//!
//! The text form has one call per line. `key` identifies the record, and `process` identifies the client. Times are in
//! microseconds on a single clock, and an end time of `?` means that the call never returned. The values that clients write are
//! positive numbers, and each value is written by only one call.
//!
//! ```text
//! key process start end call -> answer
//! 7   3       120   140 patch 502 -> wrote 41
//! 7   4       130   135 read -> saw 40 501 at 40
//! 7   5       131   133 stale 500 -> saw 40 501 at 40 within 20
//! 7   5       134   139 as-of 1800000000120 -> saw 40 501 at 40
//! 7   3       150   ?   patch-if 503 41 502 -> unknown
//! ```
//!
//! The five calls in this example are:
//!
//! 1. A write of the value 502, which gives the record revision 41.
//! 2. A linearizable read. It sees revision 40 of the record, whose value is 501. `at 40` means that the registry as a whole was
//!    at revision 40.
//! 3. A read that accepts data up to 500 ms old (`stale 500`). The node reports that its data is at most 20 ms old (`within 20`).
//! 4. A read as of a past point in time, given in milliseconds since 1970.
//! 5. A write of 503 on the condition that the record is still at revision 41, whose value was 502. Its outcome is unknown.

use std::fmt;
use std::str::{FromStr, SplitWhitespace};

/// Microseconds since the run began.
pub type Micros = u64;

/// The end time of a call that got no response.
pub const NEVER: Micros = Micros::MAX;

/// A call.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Call {
    /// Add the record.
    Create { value: u64 },
    /// Change the record.
    Patch { value: u64 },
    /// Change the record if it is still at this revision, whose value was `found`.
    PatchIf { value: u64, revision: u64, found: u64 },
    /// Retry the write of this value with the same request id, after it was acknowledged with this revision.
    Again { value: u64, revision: u64 },
    /// Linearizable read.
    Read,
    /// Linearizable verification that the record has this value.
    Verify { value: u64 },
    /// Read of a state that is at most this many milliseconds old.
    Stale { bound_ms: u64 },
    /// Read of at least this revision of the registry.
    AtLeast { revision: u64 },
    /// Point-in-time read, in milliseconds since 1970.
    AsOf { instant_ms: u64 },
}

/// A response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// Written; this is the record's new revision.
    Wrote { revision: u64 },
    /// Not written, because the record is at this revision instead of the expected one.
    Conflict { revision: u64 },
    /// Not created, because the record exists.
    Taken,
    /// The record does not exist at this revision of the registry (0: unknown).
    Absent { at: u64, within_ms: u64 },
    /// The record's revision and value, the registry's revision, and the staleness bound of the response.
    Saw { revision: u64, value: u64, at: u64, within_ms: u64 },
    /// Whether the record, at this revision, has the value in the request.
    Verdict { revision: u64, matches: bool, at: u64 },
    /// A write with an unknown outcome: it may have been applied, or may still be.
    Unknown,
}

/// A call and its response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation {
    /// The record.
    pub key: u32,
    /// The client, which makes one call at a time. After a call that got no response, it continues under a new number.
    pub process: u32,
    /// When the call was sent.
    pub start: Micros,
    /// When the response arrived.
    pub end: Micros,
    /// The call.
    pub call: Call,
    /// The response.
    pub answer: Answer,
}

impl Operation {
    /// The value that the call writes, if it is a write.
    pub fn writes(&self) -> Option<u64> {
        match self.call {
            Call::Create { value } | Call::Patch { value } | Call::PatchIf { value, .. } => Some(value),
            _ => None,
        }
    }

    /// Whether the response must reflect all calls that completed before this one began.
    pub fn is_linearizable(&self) -> bool {
        use Call::{Again, AsOf, AtLeast, Stale};
        !matches!(self.call, Stale { .. } | AtLeast { .. } | AsOf { .. } | Again { .. })
    }

    /// The record's revision in the response; 0 if there was no record, and `None` if the response does not contain it.
    pub fn revision(&self) -> Option<u64> {
        match (self.call, self.answer) {
            // A retry returns the original, old response.
            (Call::Again { .. }, _) => None,
            (_, Answer::Wrote { revision } | Answer::Conflict { revision }) => Some(revision),
            (_, Answer::Saw { revision, .. } | Answer::Verdict { revision, .. }) => Some(revision),
            (_, Answer::Absent { .. }) => Some(0),
            (_, Answer::Taken | Answer::Unknown) => None,
        }
    }

    /// The registry revision in the response to a read, if it has one.
    pub fn registry(&self) -> Option<u64> {
        match self.answer {
            Answer::Saw { at, .. } | Answer::Verdict { at, .. } | Answer::Absent { at, .. } if at > 0 => {
                Some(at)
            }
            _ => None,
        }
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Create { value } => write!(f, "create {value}"),
            Self::Patch { value } => write!(f, "patch {value}"),
            Self::PatchIf { value, revision, found } => write!(f, "patch-if {value} {revision} {found}"),
            Self::Again { value, revision } => write!(f, "again {value} {revision}"),
            Self::Read => write!(f, "read"),
            Self::Verify { value } => write!(f, "verify {value}"),
            Self::Stale { bound_ms } => write!(f, "stale {bound_ms}"),
            Self::AtLeast { revision } => write!(f, "at-least {revision}"),
            Self::AsOf { instant_ms } => write!(f, "as-of {instant_ms}"),
        }
    }
}

impl fmt::Display for Answer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Wrote { revision } => write!(f, "wrote {revision}"),
            Self::Conflict { revision } => write!(f, "conflict {revision}"),
            Self::Taken => write!(f, "taken"),
            Self::Absent { at, within_ms } => write!(f, "absent at {at}{}", Within(*within_ms)),
            Self::Saw { revision, value, at, within_ms } => {
                write!(f, "saw {revision} {value} at {at}{}", Within(*within_ms))
            }
            Self::Verdict { revision, matches: true, at } => write!(f, "match {revision} at {at}"),
            Self::Verdict { revision, matches: false, at } => write!(f, "differs {revision} at {at}"),
            Self::Unknown => write!(f, "unknown"),
        }
    }
}

/// The staleness bound in the response to a stale read.
struct Within(u64);

impl fmt::Display for Within {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 { Ok(()) } else { write!(f, " within {}", self.0) }
    }
}

impl fmt::Display for Operation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { key, process, start, end, call, answer } = self;
        match *end {
            NEVER => write!(f, "{key} {process} {start} ? {call} -> {answer}"),
            end => write!(f, "{key} {process} {start} {end} {call} -> {answer}"),
        }
    }
}

impl FromStr for Operation {
    type Err = String;

    fn from_str(line: &str) -> Result<Self, String> {
        let (asked, answered) = line.split_once("->").ok_or_else(|| format!("no -> in {line:?}"))?;
        let (mut asked, mut answered) = (Words::of(asked), Words::of(answered));
        Ok(Self {
            key: asked.number()?.try_into().map_err(|e| format!("{line:?}: {e}"))?,
            process: asked.number()?.try_into().map_err(|e| format!("{line:?}: {e}"))?,
            start: asked.number()?,
            end: asked.number()?,
            call: asked.call()?,
            answer: answered.answer()?,
        })
    }
}

/// The remaining words of a line.
struct Words<'a>(SplitWhitespace<'a>);

impl<'a> Words<'a> {
    fn of(text: &'a str) -> Self {
        Self(text.split_whitespace())
    }

    fn word(&mut self) -> Result<&'a str, String> {
        self.0.next().ok_or_else(|| "the line ends too soon".to_owned())
    }

    fn number(&mut self) -> Result<u64, String> {
        match self.word()? {
            "?" => Ok(NEVER),
            word => word.parse().map_err(|_| format!("{word:?} is no number")),
        }
    }

    /// `word NUMBER`, or 0 at the end of the line.
    fn named(&mut self, name: &str) -> Result<u64, String> {
        match self.0.next() {
            None => Ok(0),
            Some(word) if word == name => self.number(),
            Some(word) => Err(format!("{word:?} where {name} was expected")),
        }
    }

    fn call(&mut self) -> Result<Call, String> {
        Ok(match self.word()? {
            "create" => Call::Create { value: self.number()? },
            "patch" => Call::Patch { value: self.number()? },
            "patch-if" => {
                Call::PatchIf { value: self.number()?, revision: self.number()?, found: self.number()? }
            }
            "again" => Call::Again { value: self.number()?, revision: self.number()? },
            "read" => Call::Read,
            "verify" => Call::Verify { value: self.number()? },
            "stale" => Call::Stale { bound_ms: self.number()? },
            "at-least" => Call::AtLeast { revision: self.number()? },
            "as-of" => Call::AsOf { instant_ms: self.number()? },
            other => return Err(format!("{other:?} is no call")),
        })
    }

    fn answer(&mut self) -> Result<Answer, String> {
        Ok(match self.word()? {
            "wrote" => Answer::Wrote { revision: self.number()? },
            "conflict" => Answer::Conflict { revision: self.number()? },
            "taken" => Answer::Taken,
            "absent" => Answer::Absent { at: self.named("at")?, within_ms: self.named("within")? },
            "saw" => Answer::Saw {
                revision: self.number()?,
                value: self.number()?,
                at: self.named("at")?,
                within_ms: self.named("within")?,
            },
            word @ ("match" | "differs") => {
                Answer::Verdict { revision: self.number()?, matches: word == "match", at: self.named("at")? }
            }
            "unknown" => Answer::Unknown,
            other => return Err(format!("{other:?} is no answer")),
        })
    }
}
