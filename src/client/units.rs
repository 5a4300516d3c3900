//! Calls that look up administrative units (provinces, districts and communes), and convert between the units before and after
//! the 2025 merger of provinces. These calls read no person records.

use dancu_proto::registry::{ConvertUnitResponse, GetUnitResponse, ListAmendmentsResponse, UnitEdition};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::admin_units;

    /// Looks up a unit of an edition by its code.
    ///
    /// # Errors
    /// `UNIT_UNKNOWN` when the edition has no such code, `FIELD_INVALID` for an unspecified edition, or no response within
    /// the deadline.
    ask unit(code: String, edition: UnitEdition) -> GetUnitResponse =
        GetUnit(GetUnitRequest { code, edition: edition.into(), name: String::new() });

    /// Looks up a unit by its name as people write it, or by a full address. If several units have the name, the response lists
    /// them. If no edition is specified, current units take precedence.
    ///
    /// # Errors
    /// `UNIT_UNKNOWN` when no unit has the name, `TOO_LARGE`, or no response within the deadline.
    ask unit_named(name: String, edition: UnitEdition) -> GetUnitResponse =
        GetUnit(GetUnitRequest { code: String::new(), edition: edition.into(), name });

    /// Returns the units of edition `to` that overlap a unit.
    ///
    /// # Errors
    /// As [`Client::unit`].
    ask convert_unit(code: String, edition: UnitEdition, to: UnitEdition) -> ConvertUnitResponse =
        ConvertUnit(ConvertUnitRequest { code, edition: edition.into(), to: to.into() });

    /// Lists the amendments of the communes.
    ///
    /// # Errors
    /// When no endpoint accepts a connection, or responds within the deadline.
    probe list_amendments() -> ListAmendmentsResponse = ListAmendments(ListAmendmentsRequest {});
}
