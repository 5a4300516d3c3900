//! Parses access policy files, and formats policies as JSON and as text, for `dancu policy` and the console.

pub mod file;
pub mod show;
pub mod words;

pub use self::file::everything;
pub use self::file::sample;
pub use self::show::policies_of;
