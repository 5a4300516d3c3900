//! Determines whether a credential (a card, license or certificate) is in force on a given date.
//!
//! A record stores only the current state of a credential: its validity period (`issued_on` to `expires_on`), its status, and
//! the date on which that status took effect (`status_since`). If these dates do not settle the question, the verdict is
//! UNDETERMINED rather than a guess:
//!
//! | the given date is | verdict |
//! |---|---|
//! | before `issued_on` | NOT_YET_VALID |
//! | from `issued_on`, but before `status_since` | UNDETERMINED, because the earlier status is not stored |
//! | from `status_since` to `expires_on` | IN_FORCE, SUSPENDED or REVOKED, according to the status |
//! | after `expires_on` | EXPIRED, or REVOKED if the credential had been revoked by then |
//!
//! To find an earlier status, read the version of the person's record that was current at the time.
//!
//! A stored date may consist of only a year, or of a year and a month. If the given date falls within that year or month, it is
//! unknown which of the two dates comes first. A verdict that depends on their order is then UNDETERMINED too.

use std::cmp::Ordering;

use dancu_messages::api;
use dancu_proto::registry::{Credential, CredentialStatus, CredentialVerdict, DatePrecision, PartialDate};

use super::date;

/// The position of a day relative to a date that may be imprecise.
#[derive(Clone, Copy, PartialEq, Eq)]
enum DateOrder {
    Before,
    On,
    After,
    /// Within the period that an imprecise date covers.
    Within,
}

fn place(on: &PartialDate, of: &PartialDate) -> DateOrder {
    match date::compare(on, of) {
        (Ordering::Less, _) => DateOrder::Before,
        (Ordering::Greater, _) => DateOrder::After,
        (Ordering::Equal, DatePrecision::Day) => DateOrder::On,
        (Ordering::Equal, _) => DateOrder::Within,
    }
}

/// Checks that a credential was not issued before its holder was born. The error states the rule.
pub fn issued_after(credential: &Credential, born: Option<&PartialDate>) -> Result<(), &'static str> {
    match (&credential.issued_on, born) {
        (Some(issued), Some(born)) if date::surely_before(issued, born) => {
            Err(api::DATE_BEFORE_BIRTH.english())
        }
        _ => Ok(()),
    }
}

/// Returns the verdict on a credential for the date `on`, which must have a month and a day. Facts that are certain take
/// precedence: an expired credential is EXPIRED even if its status on that date is unknown.
pub fn verdict(credential: &Credential, on: &PartialDate) -> CredentialVerdict {
    use CredentialVerdict::{Expired, InForce, NotYetValid, Revoked, Suspended, Undetermined};
    let place = |of: &Option<PartialDate>| of.as_ref().map(|of| place(on, of));
    let (issued, expires) = (place(&credential.issued_on), place(&credential.expires_on));
    let since = place(&credential.status_since);
    let has_status = matches!(since, None | Some(DateOrder::On | DateOrder::After));
    if issued == Some(DateOrder::Before) {
        return NotYetValid;
    }
    if credential.status() == CredentialStatus::Revoked && has_status {
        return Revoked;
    }
    if expires == Some(DateOrder::After) {
        return Expired;
    }
    let open = [issued, expires].contains(&Some(DateOrder::Within));
    match credential.status() {
        CredentialStatus::Suspended if has_status => Suspended,
        CredentialStatus::Valid | CredentialStatus::Unspecified if has_status && !open => InForce,
        _ => Undetermined,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::date::tests::date;

    #[test]
    fn in_force_at_a_date() {
        use CredentialStatus::{Revoked, Suspended, Valid};
        use CredentialVerdict as V;
        let day = |month, day| Some(date(2024, month, day));
        let year = |year| Some(date(year, 0, 0));
        let (from, to) = (Some(date(2020, 3, 1)), Some(date(2030, 2, 28)));
        #[rustfmt::skip]
        let cases = [
            // status, since, issued, expires, on, verdict
            (Valid, None, from, to, date(2020, 2, 29), V::NotYetValid),
            (Valid, None, from, to, date(2020, 3, 1), V::InForce),
            (Valid, None, from, to, date(2030, 2, 28), V::InForce),
            (Valid, None, from, to, date(2030, 3, 1), V::Expired),
            (Valid, None, None, None, date(1999, 1, 1), V::InForce),
            (Valid, None, year(2020), to, date(2020, 6, 1), V::Undetermined),
            (Valid, None, year(2020), to, date(2021, 1, 1), V::InForce),
            (Valid, None, from, year(2030), date(2030, 6, 1), V::Undetermined),
            (Valid, None, from, year(2030), date(2031, 1, 1), V::Expired),
            // The credential became valid again, and the record does not store the earlier status.
            (Valid, day(5, 1), from, to, date(2024, 4, 30), V::Undetermined),
            (Valid, day(5, 1), from, to, date(2024, 5, 1), V::InForce),
            (Suspended, day(5, 1), from, to, date(2024, 4, 30), V::Undetermined),
            (Suspended, day(5, 1), from, to, date(2024, 5, 1), V::Suspended),
            (Suspended, year(2024), from, to, date(2024, 6, 1), V::Undetermined),
            (Suspended, None, from, to, date(2024, 6, 1), V::Suspended),
            (Suspended, day(5, 1), from, to, date(2031, 1, 1), V::Expired),
            (Suspended, day(5, 1), from, to, date(2019, 1, 1), V::NotYetValid),
            (Revoked, day(5, 1), from, to, date(2024, 4, 30), V::Undetermined),
            (Revoked, day(5, 1), from, to, date(2024, 5, 1), V::Revoked),
            (Revoked, day(5, 1), from, to, date(2031, 1, 1), V::Revoked),
            (Revoked, None, from, to, date(2024, 1, 1), V::Revoked),
        ];
        for (i, (status, status_since, issued_on, expires_on, on, expected)) in cases.into_iter().enumerate()
        {
            let credential = Credential {
                status: status.into(),
                status_since,
                issued_on,
                expires_on,
                ..Credential::default()
            };
            assert_eq!(verdict(&credential, &on), expected, "case {i} (from 0)");
        }
    }
}
