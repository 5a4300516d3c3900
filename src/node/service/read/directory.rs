//! Looks up records on behalf of `domain::policy::refusal`, which decides how much a caller may learn from a rejected write.

use dancu_domain::command::may_be_one;
use dancu_domain::policy::refusal::Directory;
use dancu_domain::{matching, text};
use dancu_proto::registry::{Person, PersonKey, Rejection};
use tonic::Status;

use super::AuthorizedView;
use crate::raft::Resolved;

/// The maximum number of namesakes that are compared with a new person, as when the write is decided.
const NAMESAKES: usize = 100;

impl Directory for AuthorizedView {
    type Error = Status;

    fn find(
        &self,
        key: &PersonKey,
        field: &str,
        anywhere: bool,
    ) -> Result<Result<(u64, u64), Rejection>, Status> {
        if anywhere && let Some(person) = self.anybody(key)? {
            return Ok(Ok((person.uid, person.record_revision)));
        }
        let found = self.person(key, field)?;
        Ok(found.map(|found| (found.person.uid, found.person.record_revision)))
    }

    fn holder(&self, key: &PersonKey) -> Result<Option<u64>, Status> {
        Ok(self.anybody(key)?.map(|person| person.uid))
    }

    fn namesakes(&self, person: &Person) -> Result<Vec<u64>, Status> {
        let Some(name) = &person.birth_name else { return Ok(Vec::new()) };
        let folded = text::folded(&matching::full_name(name));
        let (rows, _) = self.named(&folded, person.birth_date, None, None, NAMESAKES)?;
        let is_near = |held: &Person| self.permissions.covers(held) && may_be_one(held, person);
        let people = rows.into_iter().filter_map(|row| row.person);
        Ok(people.filter(is_near).map(|held| held.uid).collect())
    }
}

impl AuthorizedView {
    /// Looks up a person by key, even outside the agency's provinces.
    fn anybody(&self, key: &PersonKey) -> Result<Option<Person>, Status> {
        Ok(match self.resolve(key, "")? {
            Ok(Resolved::Found { row, .. }) => row.person,
            Ok(Resolved::NotFound | Resolved::Ambiguous) | Err(_) => None,
        })
    }
}
