//! The AdminUnits service, which looks up administrative units (provinces, districts and communes). The units were reorganized
//! in July 2025, so there are two *editions* of them, and the service converts between the two with `domain::units`. The service
//! does not read the registry, so it works even on a node that cannot serve reads.

use dancu_domain::{text, units};
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ConvertUnitResponse, ErrorReason, GetUnitRequest, GetUnitResponse, Unit, UnitEdition,
};
use tonic::Status;

use crate::service::status;

/// The maximum length of a name or address, in characters.
const NAME_CHARS: usize = 300;

service! {
    registry::admin_units_server::AdminUnits;
    call get_unit(GetUnitRequest) -> GetUnitResponse = async |_, it| {
        if !it.name.is_empty() {
            return named(&it);
        }
        let unit = Some(Unit::from(find(&it.code, it.edition)?));
        Ok(GetUnitResponse { unit, ..GetUnitResponse::default() })
    };
    call convert_unit(ConvertUnitRequest) -> ConvertUnitResponse = async |_, it| {
        let from = find(&it.code, it.edition)?;
        let units = units::convert(from, edition(it.to, "to")?).into_iter().map(Unit::from).collect();
        Ok(ConvertUnitResponse { from: Some(Unit::from(from)), units })
    };
}

/// Looks up a unit by its code and edition.
fn find(code: &str, of: i32) -> Result<&'static units::Unit, Status> {
    let of = edition(of, "edition")?;
    units::find(of, code)
        .ok_or_else(|| reject(ErrorReason::UnitUnknown, "code", api::UNIT_LOOKUP_CODE_UNKNOWN).into())
}

/// Looks up a unit by name. Returns the candidates if several units have that name.
fn named(request: &GetUnitRequest) -> Result<GetUnitResponse, Status> {
    if !request.code.is_empty() {
        return Err(status::invalid("code", api::UNIT_LOOKUP_CODE_WITH_NAME));
    }
    if text::longer_than(&request.name, NAME_CHARS) {
        let detail = api::AtMostCharacters { max: NAME_CHARS };
        return Err(reject(ErrorReason::TooLarge, "name", detail).into());
    }
    let of = match request.edition() {
        UnitEdition::Unspecified if request.edition != 0 => edition(request.edition, "edition")?,
        of => of,
    };
    match units::addressed(&request.name, of) {
        Ok(found) => Ok(GetUnitResponse {
            unit: Some(Unit::from(found.unit)),
            detail: found.rest,
            candidates: Vec::new(),
        }),
        Err(several) if several.is_empty() => {
            Err(reject(ErrorReason::UnitUnknown, "name", api::UNIT_LOOKUP_NAME_UNKNOWN).into())
        }
        Err(several) => Ok(GetUnitResponse {
            candidates: several.into_iter().map(Unit::from).collect(),
            ..GetUnitResponse::default()
        }),
    }
}

fn edition(number: i32, field: &str) -> Result<UnitEdition, Status> {
    match UnitEdition::try_from(number) {
        Ok(edition @ (UnitEdition::V63 | UnitEdition::V34)) => Ok(edition),
        _ => Err(status::invalid(field, api::UNIT_LOOKUP_EDITION_REQUIRED)),
    }
}
