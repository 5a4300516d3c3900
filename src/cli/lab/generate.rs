//! `dancu generate`: writes a synthetic population as NDJSON, one person per line.
//!
//! As in real files, some records use decomposed Unicode characters (NFD). The output is streamed, so only one line is in memory
//! at a time.

use std::fs::File;
use std::io::{self, BufWriter, Write};
use std::ops::Range;
use std::path::PathBuf;
use std::process::ExitCode;

use dancu_domain::population::Population;
use dancu_ui::Failure;
use dancu_ui::json::Texts as _;
use dancu_ui::output::bar_style;
use indicatif::ProgressBar;
use unicode_normalization::UnicodeNormalization;

/// Options of the generator.
#[derive(clap::Args)]
pub struct Args {
    /// Number of people
    #[arg(long)]
    count: u64,
    /// The same seed generates the same people on every machine. The populations of seeds 1 to 7 can share one registry
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Index of the first person in the population: the number of people in earlier files
    #[arg(long, default_value_t = 0)]
    first: u64,
    /// Output file [default: standard output]
    #[arg(long, short)]
    output: Option<PathBuf>,
}

/// Writes the population.
///
/// # Errors
/// When the output cannot be written.
pub fn run(args: &Args) -> Result<ExitCode, Failure> {
    let people = args.first..args.first.saturating_add(args.count);
    let written = match &args.output {
        None => write(args.seed, people, &ProgressBar::hidden(), io::stdout().lock()),
        Some(path) => {
            let template = "{bar:40} {human_pos}/{human_len} people, {per_sec}, {eta} left";
            let bar = ProgressBar::new(args.count).with_style(bar_style(template));
            File::create(path).and_then(|file| write(args.seed, people, &bar, file))
        }
    };
    match written {
        Err(e) if e.kind() != io::ErrorKind::BrokenPipe => {
            let path = args.output.clone().unwrap_or_else(|| "standard output".into());
            Err(dancu_ui::failure::file_failure("write", &path, &e))
        }
        _ => Ok(ExitCode::SUCCESS),
    }
}

/// Writes these people of a seed's population, one per line.
///
/// # Errors
/// When `to` cannot be written.
pub fn write(seed: u64, people: Range<u64>, progress: &ProgressBar, to: impl Write) -> io::Result<()> {
    let population = Population::new(seed);
    let mut to = BufWriter::with_capacity(1 << 16, to);
    for index in people {
        let mut person = population.person(index);
        if population.is_decomposed(index) {
            person.texts(&mut |text| *text = text.nfd().collect());
        }
        serde_json::to_writer(&mut to, &person)?;
        to.write_all(b"\n")?;
        progress.inc(1);
    }
    progress.finish_and_clear();
    to.flush()
}
