//! Makes the calls for a batch of rows. Each round asks the next question of all rows in one call, so a batch of correct rows with
//! personal ids takes one call, and one more if it has numbers of documents.

use std::collections::BTreeMap;
use std::sync::Arc;

use dancu_proto::registry::{Attribute, Subject, SubjectResult, Subscription, SubscriptionResult};
use dancu_ui::Failure;
use futures::{StreamExt as _, TryStreamExt as _, stream};

use super::access::Access;
use super::case::{Case, Step};
use super::finding::{Finding, Outcome};
use super::namesakes::Searches;
use super::reason::Reason;
use super::registry::Registry;
use super::repeats::{Kind, Repeats};
use super::subscriptions::{self, Subscriber};
use crate::import::{Reader, Row, exclude_each_other};
use crate::messages::with_field;

/// The API's limit on the subjects of one call.
pub const MAX_SUBJECTS: usize = 1_000;

/// Concurrent searches by name.
const CONCURRENT_SEARCHES: usize = 16;

/// Verifies batches of rows against the registry.
pub struct Verifier {
    /// The registry.
    pub registry: Arc<dyn Registry>,
    /// Converts rows to people.
    pub reader: Arc<Reader>,
    /// The agency's permissions.
    pub access: Access,
    /// The related rows of the list.
    pub repeats: Repeats,
    /// The state of the searches by name.
    pub searches: Searches,
    /// Set if the check also subscribes.
    pub subscriber: Option<Subscriber>,
}

impl Verifier {
    /// Returns the findings for some rows, in row order. For `is_careful`, see [`Case::new`].
    ///
    /// # Errors
    /// If no node responds, or the agency is not authorized to verify.
    pub async fn findings(&self, rows: Vec<Row>, is_careful: bool) -> Result<Vec<Finding>, Failure> {
        let (mut cases, mut findings) = (Vec::with_capacity(rows.len()), Vec::with_capacity(rows.len()));
        for row in &rows {
            match self.reader.read(row) {
                Ok(readings) => cases.extend(readings.into_iter().map(|reading| {
                    let repeats = self.repeats.of(row.line(), reading.index);
                    Case::new(row, reading, repeats, &self.access, is_careful)
                })),
                Err(reject) => {
                    let note = with_field(&reject.field, reject.message());
                    findings.push(Finding::without_verdicts(row.line(), Outcome::Unreadable, Some(note)));
                }
            }
        }
        let mut subscribed = None;
        while cases.iter().any(|case| case.step != Step::Done) {
            let mut questions =
                cases.iter_mut().enumerate().filter_map(|(at, case)| Some((at, case.question()?))).collect();
            if subscribed.is_none() {
                subscribed = Some(self.subscribe_at_once(&rows, &mut cases, &mut questions).await?);
            }
            for (at, result) in self.ask(questions).await? {
                cases[at].verified(result);
            }
            self.search(&mut cases).await?;
        }
        let mut questions = Vec::new();
        for (at, case) in cases.iter_mut().enumerate() {
            questions
                .extend(case.document_questions().into_iter().map(|(value, subject)| ((at, value), subject)));
        }
        for ((at, value), result) in self.ask(questions).await? {
            cases[at].document_verified(value, &result);
        }
        let questions =
            cases.iter().enumerate().filter_map(|(at, case)| Some((at, case.token_question()?))).collect();
        for (at, result) in self.ask(questions).await? {
            cases[at].finding.token = result.resolution.unwrap_or_default().token;
        }
        let identified = cases.iter().filter(|case| self.subscriber.is_some() && case.reading.index == 0);
        let identities = identified.filter_map(|case| Some((case.finding.line, case.identity()?))).collect();
        let mut cases = cases.into_iter().peekable();
        while let Some(first) = cases.next() {
            let line = first.finding.line;
            let others = std::iter::from_fn(|| cases.next_if(|case| case.finding.line == line));
            findings.push(self.conclude(line, std::iter::once(first).chain(others).collect()));
        }
        findings.sort_by_key(|finding| finding.line);
        if let Some(subscriber) = &self.subscriber {
            self.subscribe(subscriber, &rows, identities, subscribed.unwrap_or_default(), &mut findings)
                .await?;
        }
        Ok(findings)
    }

    /// Sends as subscriptions the first questions that can settle who a row's person is, so that a confirmed person costs one call.
    /// Removes the questions that this answers, and returns the results of the subscriptions by line.
    async fn subscribe_at_once(
        &self,
        rows: &[Row],
        cases: &mut [Case<'_>],
        questions: &mut Vec<(usize, Subject)>,
    ) -> Result<BTreeMap<u64, SubscriptionResult>, Failure> {
        let Some(subscriber) = &self.subscriber else { return Ok(BTreeMap::new()) };
        let rows: BTreeMap<u64, &Row> = rows.iter().map(|row| (row.line(), row)).collect();
        let (mut positions, mut asked) = (Vec::new(), Vec::new());
        for (at, subject) in questions.iter() {
            let (case, line) = (&cases[*at], cases[*at].finding.line);
            let has = |attribute| subject.claims.iter().any(|claim| claim.attribute() == attribute);
            let is_decisive = has(Attribute::FullName)
                && (has(Attribute::BirthDate) || case.reading.person.birth_date.is_none())
                && case.repeats.is_empty()
                && self.reader.people(line) == 1;
            let Some(row) = rows.get(&line).filter(|_| is_decisive) else { continue };
            positions.push(*at);
            asked.push(Subscription {
                reference: subscriber.reference(&self.reader, row)?,
                subject: Some(subject.clone()),
                until: Some(subscriber.until),
                only_if_confirmed: true,
            });
        }
        if asked.is_empty() {
            return Ok(BTreeMap::new());
        }

        let mut subscribed = BTreeMap::new();
        for (at, result) in positions.into_iter().zip(self.registry.subscribe(&subscriber.feed, asked).await?)
        {
            if let Some(verification) = result.verification.clone().filter(|_| result.subscribed) {
                cases[at].verified(verification);
                subscribed.insert(cases[at].finding.line, result);
            }
        }
        questions.retain(|(at, _)| !subscribed.contains_key(&cases[*at].finding.line));
        Ok(subscribed)
    }

    /// Subscribes to the first person of each row that has no result yet. `identities` and `results` are by line.
    async fn subscribe(
        &self,
        subscriber: &Subscriber,
        rows: &[Row],
        mut identities: BTreeMap<u64, Subject>,
        mut results: BTreeMap<u64, SubscriptionResult>,
        findings: &mut [Finding],
    ) -> Result<(), Failure> {
        let rows: BTreeMap<u64, &Row> = rows.iter().map(|row| (row.line(), row)).collect();
        let (mut lines, mut asked) = (Vec::new(), Vec::new());
        let open = findings.iter().filter(|finding| !results.contains_key(&finding.line));
        for (finding, row) in open.filter_map(|finding| Some((finding, rows.get(&finding.line)?))) {
            let reference = subscriber.reference(&self.reader, row)?;
            if let Some(subscription) =
                subscriber.subscription(finding, reference, identities.remove(&finding.line))
            {
                lines.push(finding.line);
                asked.push(subscription);
            }
        }
        if !asked.is_empty() {
            results.extend(lines.into_iter().zip(self.registry.subscribe(&subscriber.feed, asked).await?));
        }
        for finding in findings {
            subscriptions::note(finding, results.get(&finding.line));
        }
        Ok(())
    }

    /// The finding for a row, from the cases of its people.
    fn conclude(&self, line: u64, mut cases: Vec<Case<'_>>) -> Finding {
        let columns = match self.reader.people(line) {
            1 => Vec::new(),
            _ => self.reader.layout().sheets[self.reader.locate(line).0].people(),
        };
        let label = |index| {
            columns.iter().find(|column| column.person == index).map_or("", |column| column.column.as_str())
        };
        for at in 1..cases.len() {
            let own = &cases[at].reading;
            // If the number is not the earlier person's, that person's result says so.
            let is_same = |earlier: &Case<'_>| {
                earlier.finding.outcome == Outcome::Same
                    && earlier.reading.person.personal_id == own.person.personal_id
                    && exclude_each_other(label(earlier.reading.index), label(own.index))
            };
            if !own.person.personal_id.is_empty() && cases[..at].iter().any(is_same) {
                cases[at].finding.worsen(Outcome::SharedNumber);
                cases[at].finding.add(Reason::SharedNumber);
            }
        }
        let is_repeated =
            cases.iter().all(|case| case.repeats.iter().any(|repeat| repeat.kind == Kind::SamePerson));
        let mut people =
            cases.into_iter().map(|case| (case.reading.index, case.conclude(&self.reader, is_repeated)));
        if self.reader.people(line) == 1
            && let Some((_, only)) = people.next()
        {
            return only;
        }
        Finding::of_people(line, people.collect(), label)
    }

    /// Verifies subjects, and returns each result with the label of its subject.
    async fn ask<L>(&self, questions: Vec<(L, Subject)>) -> Result<Vec<(L, SubjectResult)>, Failure> {
        let (labels, mut subjects): (Vec<L>, Vec<Subject>) = questions.into_iter().unzip();
        let mut results = Vec::with_capacity(labels.len());
        while !subjects.is_empty() {
            let rest = subjects.split_off(subjects.len().min(MAX_SUBJECTS));
            results.extend(self.registry.verify(std::mem::replace(&mut subjects, rest)).await?);
        }
        Ok(labels.into_iter().zip(results).collect())
    }

    /// Runs the searches that rows wait for.
    async fn search(&self, cases: &mut [Case<'_>]) -> Result<(), Failure> {
        let mut searches = Vec::new();
        for case in cases {
            if matches!(case.step, Step::Search | Step::SearchRival(_)) {
                searches.push(self.search_for(case));
            }
        }
        stream::iter(searches).buffer_unordered(CONCURRENT_SEARCHES).try_collect().await
    }

    async fn search_for(&self, case: &mut Case<'_>) -> Result<(), Failure> {
        let (registry, person) = (&*self.registry, &case.reading.person);
        let born = person.birth_date.unwrap_or_default();
        let searched = match case.step {
            Step::Search => self.searches.all(registry, person, born).await?,
            _ => self.searches.born_on(registry, person, born).await?,
        };
        case.searched(searched);
        Ok(())
    }
}
