//! Keeps a vehicle from being registered twice under two spellings of its license plate, such as `29A-123.45` and `29A12345`.
//!
//! The index of documents holds numbers as they were written, so this rule looks up each usual spelling. Dropping the punctuation
//! would not do: the car `29A-123.45` and the motorcycle `29-A1-2345` are two vehicles.

use dancu_messages::api;
use dancu_proto::registry::{Credential, CredentialType, ErrorReason};

use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Alias, Step, Stop, View};
use crate::credential::{has_ended, is_released};
use crate::date::day_in_viet_nam;

/// Rejects a new vehicle registration if another one that is in use or suspended spells the same plate differently.
pub(crate) fn check<V: View>(people: &Drafts<'_, V>, new: &Credential, field: &str) -> Step<V> {
    let today = day_in_viet_nam(people.stamp.counters.time_ms);
    if new.r#type() != CredentialType::VehicleRegistration || has_ended(new, &today) {
        return Ok(());
    }
    for number in spellings(&new.number).into_iter().filter(|number| *number != new.number) {
        let alias = Alias::Credential { kind: new.r#type, number: number.clone() };
        for uid in people.view.holders(&alias, 1).map_err(Stop::View)? {
            let holder = people.record(uid)?.unwrap_or_default();
            if holder.credential(new.r#type, &number).is_some_and(|held| !is_released(held, &today)) {
                let detail = api::CREDENTIAL_PLATE_SPELLED_DIFFERENTLY;
                return Stop::rejected(ErrorReason::IdentifierTaken, field, detail);
            }
        }
    }
    Ok(())
}

/// The key of a plate without its punctuation, which all its spellings share; `None` for any other key.
pub fn unpunctuated_plate(alias: &Alias) -> Option<Alias> {
    match alias {
        Alias::Credential { kind, number } if *kind == i32::from(CredentialType::VehicleRegistration) => {
            Some(Alias::Credential { kind: *kind, number: unpunctuated(number) })
        }
        _ => None,
    }
}

fn unpunctuated(number: &str) -> String {
    number.chars().filter(|c| c.is_alphanumeric()).collect()
}

/// The usual spellings of a plate: a province of two digits, a series of letters that may end in a digit, and a serial number of
/// four or five digits. Empty if the number has another form.
fn spellings(number: &str) -> Vec<String> {
    let plain = unpunctuated(number);
    let Some((province, rest)) = plain.split_at_checked(2) else { return Vec::new() };
    let letters = rest.trim_end_matches(|c: char| c.is_ascii_digit());
    if letters.is_empty() || !letters.chars().all(char::is_alphabetic) {
        return Vec::new();
    }
    let last_group = number.chars().rev().take_while(char::is_ascii_digit).count();
    let serial_digits = match rest.len() - letters.len() {
        4 => 4,
        5 if last_group == 4 => 4,
        5 | 6 => 5,
        _ => return Vec::new(),
    };
    let (series, serial) = rest.split_at(rest.len() - serial_digits);
    let (high, low) = serial.split_at(serial_digits - 2);
    let mut all = Vec::new();
    for first in ["", "-"] {
        for second in ["", "-", "."] {
            all.extend(
                ["", ".", "-"].map(|third| [province, first, series, second, high, third, low].concat()),
            );
        }
    }
    all
}
