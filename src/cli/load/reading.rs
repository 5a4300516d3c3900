//! Reads the input files of a bulk load. One thread reads the rows, and one worker per CPU converts each batch of rows to a
//! *part*: a set of intermediate files. The node's database is built from the parts later.

use std::io::{BufRead as _, BufReader, ErrorKind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::thread;

use dancu_lists::import::{Reader, Reject, Row, Source, Tally};
use dancu_store::storage::state::load::{Done, Loader, Note};
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use parking_lot::Mutex;

use super::{LoadedFile, failure};

/// Maximum number of rows in a part.
const MAX_PART_ROWS: usize = if cfg!(test) { 7 } else { 50_000 };
/// Maximum input size of a part, in bytes. Each worker holds one part in memory, and two more are queued.
const MAX_PART_BYTES: usize = 64 << 20;

/// Extension of the file with a part's rejected rows, one JSON object per line.
const REJECTS: &str = "rejects";

/// The rows of a part.
struct Batch {
    number: u32,
    /// The uid of the first row.
    first: u64,
    input: usize,
    rows: Vec<Row>,
}

/// The shared state of the threads.
struct Work<'a> {
    loader: &'a Loader,
    readers: Vec<Arc<Reader>>,
    batches: Mutex<Receiver<Batch>>,
    /// People in complete parts, for the progress bar.
    people: AtomicU64,
    failed: AtomicBool,
}

/// Builds the parts of all files, except for those that an earlier run completed. Returns all parts in order.
///
/// # Errors
/// When a file cannot be read or the disk fails.
pub fn read(loader: &Loader, sources: &mut [Source], tally: &Tally) -> Result<Vec<Done>, Failure> {
    let (sender, batches) = sync_channel(1);
    let readers = sources.iter().map(Source::reader).collect();
    let (people, failed) = (AtomicU64::new(0), AtomicBool::new(false));
    let work = Work { loader, readers, batches: Mutex::new(batches), people, failed };
    let processors = thread::available_parallelism().map_or(1, usize::from);
    let mut parts = thread::scope(|scope| {
        let threads: Vec<_> = (0..processors).map(|_| scope.spawn(|| work.parts())).collect();
        let sent = send(&work, sources, &sender, tally);
        drop(sender);
        let mut parts = Vec::new();
        for thread in threads {
            let made = thread.join().map_err(|_| Failure::Fault("a worker thread panicked".to_owned()))?;
            parts.extend(made?);
        }
        parts.extend(sent?);
        Ok::<_, Failure>(parts)
    })?;
    parts.sort_by_key(|part| part.number);
    Ok(parts)
}

/// Sends the rows of all files to the workers. Skips and returns the parts that an earlier run completed.
fn send(
    work: &Work<'_>,
    sources: &mut [Source],
    sender: &SyncSender<Batch>,
    tally: &Tally,
) -> Result<Vec<Done>, Failure> {
    let (mut first, mut number, mut before, mut there) = (1, 0, 0, Vec::new());
    for (input, source) in sources.iter_mut().enumerate() {
        loop {
            tally.progress(before + source.position(), work.people.load(Ordering::Relaxed));
            if work.failed.load(Ordering::Relaxed) {
                // The failed thread reports the reason.
                return Ok(there);
            }
            let done = work.loader.done(number).map_err(failure)?.filter(|done| done.note.input == input);
            let rows = match done {
                Some(done) => {
                    for _ in 0..done.rows {
                        source.next_row()?;
                    }
                    work.people.fetch_add(done.people, Ordering::Relaxed);
                    there.push(done.clone());
                    done.rows
                }
                None => {
                    let rows = batch(source)?;
                    let count = rows.len() as u64;
                    if count == 0 {
                        break;
                    }
                    // Fails only if all workers have exited, in which case one of them reports the reason.
                    let _sent = sender.send(Batch { number, first, input, rows });
                    count
                }
            };
            first += rows;
            number += 1;
        }
        before += source.length().unwrap_or_default();
    }
    Ok(there)
}

/// Reads the rows for the next part. Returns no rows at the end of the file.
fn batch(source: &mut Source) -> Result<Vec<Row>, Failure> {
    let (mut rows, mut bytes) = (Vec::new(), 0);
    while rows.len() < MAX_PART_ROWS && bytes < MAX_PART_BYTES {
        let Some(row) = source.next_row()? else { break };
        bytes += row.bytes();
        rows.push(row);
    }
    Ok(rows)
}

impl Work<'_> {
    /// Builds parts until there are no more rows.
    fn parts(&self) -> Result<Vec<Done>, Failure> {
        let (mut parts, mut outcome) = (Vec::new(), Ok(()));
        loop {
            let batch = self.batches.lock().recv();
            let Ok(batch) = batch else { return outcome.map(|()| parts) };
            // After a failure, queued rows are received and dropped, so that the sender does not block.
            if self.failed.load(Ordering::Relaxed) {
                continue;
            }
            match self.part(batch) {
                Ok(part) => parts.push(part),
                Err(why) => {
                    self.failed.store(true, Ordering::Relaxed);
                    outcome = Err(why);
                }
            }
        }
    }

    fn part(&self, batch: Batch) -> Result<Done, Failure> {
        let Batch { number, first, input, rows } = batch;
        let reader = &self.readers[input];
        let mut part = self.loader.part(number, first);
        let (count, mut rejects) = (rows.len() as u64, Vec::new());
        let mut note = Note { input, normalised: 0, without_nationality: 0 };
        for (uid, row) in (first..).zip(rows) {
            let reject = match reader.person(row) {
                Ok(read) => {
                    let has_nationality = !read.person.nationalities.is_empty();
                    match part.add(uid, read.origin.line, read.person).map_err(failure)? {
                        Ok(()) => {
                            note.normalised += u64::from(read.normalised);
                            note.without_nationality += u64::from(!has_nationality);
                            continue;
                        }
                        Err(why) => reader.reject(&read.origin, why),
                    }
                }
                Err(reject) => *reject,
            };
            serde_json::to_writer(&mut rejects, &reject).map_err(Failure::fault)?;
            rejects.push(b'\n');
        }
        self.loader.write(number, REJECTS, &rejects).map_err(failure)?;
        let done = part.finish(count, note).map_err(failure)?;
        self.people.fetch_add(done.people, Ordering::Relaxed);
        Ok(done)
    }
}

/// Lists the rejected rows, in the order of the files.
///
/// # Errors
/// When they cannot be read or written.
pub fn list_rejects(
    loader: &Loader,
    parts: &[Done],
    files: &[LoadedFile],
    tally: &mut Tally,
) -> Result<(), Failure> {
    for part in parts {
        tally.counts.normalised += part.note.normalised;
        tally.counts.without_nationality += part.note.without_nationality;
        let path = loader.file(part.number, REJECTS);
        let failed = |e: std::io::Error| file_failure("read", &path, &e);
        for line in BufReader::new(loader.files().open(&path).map_err(failed)?).lines() {
            let reject: Reject = serde_json::from_str(&line.map_err(failed)?)
                .map_err(|e| failed(std::io::Error::new(ErrorKind::InvalidData, e)))?;
            tally.reject(&Reject { file: files[part.note.input].name.clone(), ..reject })?;
        }
    }
    Ok(())
}
