//! The AdminUnits service, which looks up administrative units (provinces, districts and communes). The units were reorganized
//! in July 2025, so there are two *editions* of them, and the service converts between the two with `domain::units`. The service
//! reads only the amendments, so it works even on a node that cannot serve reads.

use std::time::Duration;

use dancu_domain::policy::Policies;
use dancu_domain::text;
use dancu_domain::units::{self, Map};
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{
    ConvertUnitResponse, ErrorReason, GetUnitRequest, GetUnitResponse, ListAmendmentsRequest,
    ListAmendmentsResponse, Unit, UnitEdition,
};
use tonic::Status;

use crate::service::call::Call;
use crate::service::status;

/// How long a list of the amendments waits for a quorum.
const QUORUM_WAIT: Duration = Duration::from_millis(300);

/// The maximum length of a name or address, in characters.
const NAME_CHARS: usize = 300;

service! {
    registry::admin_units_server::AdminUnits;
    call get_unit(GetUnitRequest) -> GetUnitResponse = async |call, it| {
        let map = map(call);
        if !it.name.is_empty() {
            return named(map, &it);
        }
        let unit = Some(Unit::from(find(map, &it.code, it.edition)?));
        Ok(GetUnitResponse { unit, ..GetUnitResponse::default() })
    };
    call convert_unit(ConvertUnitRequest) -> ConvertUnitResponse = async |call, it| {
        let map = map(call);
        let from = find(map, &it.code, it.edition)?;
        let units = map.convert(from, edition(it.to, "to")?).into_iter().map(Unit::from).collect();
        Ok(ConvertUnitResponse { from: Some(Unit::from(from)), units })
    };
    call list_amendments(ListAmendmentsRequest) -> ListAmendmentsResponse = amendments;
}

/// The node's own map, which is the built-in one until it has joined a cluster.
fn map(call: &Call) -> &'static Map {
    call.shared.node.policies().map_or(Map::base(), |policies| policies.map())
}

/// Clients ask this before their other calls, so it must not block those that need no quorum.
async fn amendments(call: &Call, _: ListAmendmentsRequest) -> Result<ListAmendmentsResponse, Status> {
    let listed = |all: &Policies| ListAmendmentsResponse { amendments: all.amendments().cloned().collect() };
    match tokio::time::timeout(QUORUM_WAIT, call.policies()).await {
        Ok(Ok(view)) => Ok(listed(view.policies())),
        _ => Ok(listed(&*call.shared.node.policies()?)),
    }
}

/// Looks up a unit by its code and edition.
fn find(map: &Map, code: &str, of: i32) -> Result<&'static units::Unit, Status> {
    let of = edition(of, "edition")?;
    map.find(of, code)
        .ok_or_else(|| reject(ErrorReason::UnitUnknown, "code", api::UNIT_LOOKUP_CODE_UNKNOWN).into())
}

/// Looks up a unit by name. Returns the candidates if several units have that name.
fn named(map: &Map, request: &GetUnitRequest) -> Result<GetUnitResponse, Status> {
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
    match map.addressed(&request.name, of) {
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
