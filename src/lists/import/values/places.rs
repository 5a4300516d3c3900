//! Reads the cells of addresses. Their units are found later, when the parts of an address have been joined.

use std::borrow::Cow;

use dancu_domain::units::{self, Unit, Written};
use dancu_proto::registry::UnitEdition;
use dancu_ui::language::Message;
use dancu_ui::places::map;

use super::text::free;
use crate::m;

fn unit_in(text: &str) -> Option<&'static Unit> {
    map().named(text, UnitEdition::Unspecified, Written::Once).map(|found| found.unit)
}

/// The text of one address. Units are searched from the end, so the first of two addresses would pass for a street.
pub fn address(text: &str) -> Result<Cow<'_, str>, Message> {
    if let Some((earlier, last)) = text.rsplit_once(['\n', ';'])
        && let Some(last) = unit_in(last)
        && earlier.split(['\n', ';', ':']).filter_map(unit_in).any(|unit| unit.is_apart(last))
    {
        return Err(m::VALUE_SEVERAL_ADDRESSES.into());
    }
    Ok(free(text))
}

/// The name of a unit, without a code before it: `01 - Hà Nội`. An official code must be that of the name.
pub fn unit_name(text: &str) -> Result<Cow<'_, str>, Message> {
    let is_code = |code: &str| code.len() > 1 && code.bytes().all(|byte| byte.is_ascii_digit());
    let halves = text.split_once(['-', '–']).map(|(code, name)| (code.trim(), name.trim()));
    let Some((code, name)) = halves.filter(|(code, _)| is_code(code)) else { return Ok(free(text)) };
    let coded = [UnitEdition::V34, UnitEdition::V63].map(|edition| map().find(edition, code));
    if coded.iter().any(Option::is_some)
        && !coded.iter().flatten().any(|unit| units::is_called(unit.name, name))
    {
        return Err(m::VALUE_CODE_CONTRADICTS.into());
    }
    Ok(free(name))
}
