//! Why a request failed.

use std::error::Error as StdError;
use std::io;
use std::iter::successors;
use std::time::Duration;

use tokio_rustls::rustls;

/// In the messages, "it" is the server.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// The request is malformed, and was not sent.
    #[error("{0}")]
    Invalid(io::Error),
    /// There was no connection, so the request was not sent.
    #[error("{0}")]
    Connect(io::Error),
    /// The connection broke. The server may have received the request.
    #[error("{0}")]
    Interrupted(io::Error),
    /// Nothing was transferred for this long. The server may have received the request.
    #[error("it did not respond within {} s", .0.as_secs_f32())]
    Stalled(Duration),
    #[error("its response is larger than {0} bytes")]
    TooLarge(usize),
}

impl From<Error> for io::Error {
    fn from(error: Error) -> Self {
        match error {
            Error::Invalid(cause) | Error::Connect(cause) | Error::Interrupted(cause) => cause,
            Error::Stalled(_) => Self::new(io::ErrorKind::TimedOut, error),
            Error::TooLarge(_) => Self::other(error),
        }
    }
}

/// Returns the innermost error. reqwest's own message says only that the request failed, and has the URL.
pub fn root_cause(error: &reqwest::Error) -> io::Error {
    let kinds = causes(error).filter_map(|cause| cause.downcast_ref().map(io::Error::kind));
    let message = causes(error).last().map_or_else(|| "the request failed".to_owned(), ToString::to_string);
    io::Error::new(kinds.last().unwrap_or(io::ErrorKind::Other), message)
}

/// The TLS error that caused this error, if any.
pub fn tls_error(error: &reqwest::Error) -> Option<&rustls::Error> {
    causes(error).find_map(|cause| cause.downcast_ref())
}

fn causes(error: &reqwest::Error) -> impl Iterator<Item = &(dyn StdError + 'static)> {
    successors(error.source(), |&cause| match cause.downcast_ref::<io::Error>() {
        // Its `source` skips the error that it wraps.
        Some(wrapper) => wrapper.get_ref().map(|wrapped| wrapped as _),
        None => cause.source(),
    })
}
