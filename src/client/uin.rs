//! Calls that generate, reissue, cancel and check personal ids.

use dancu_proto::registry::{
    AssignPersonalId, CancelPersonalId, CheckUinStructureRequest, CheckUinStructureResponse, NewPersonalId,
    PersonKey, WriteResponse,
};

use super::retry::Kind;
use super::{Client, ClientError};

calls! {
    registry::uin_management;

    /// Generates a personal id for a person who has none; the response contains it. `place_code` is the code of the place
    /// of birth registration, 3 digits.
    ///
    /// # Errors
    /// `EVENT_CONFLICT` if the person has one, `ID_SPACE_EXHAUSTED`, `PERSON_INACTIVE`, `PERSON_NOT_FOUND`, any reason
    /// of `INVALID_ARGUMENT`, or an unknown outcome.
    write generate_uin(key: PersonKey, place_code: String) -> WriteResponse =
        GenerateUin(GenerateUinRequest { assign: Some(assign(key, place_code, false)) });

    /// Cancels a person's active id, if there is one, and generates a new one; the response contains it.
    ///
    /// # Errors
    /// As [`Client::generate_uin`].
    write reissue_uin(key: PersonKey, place_code: String) -> WriteResponse =
        ReissueUin(ReissueUinRequest { assign: Some(assign(key, place_code, true)) });

    /// Cancels an active id. Lookups by the canceled id still find the person.
    ///
    /// # Errors
    /// `ID_CANCELLED` when it was canceled before, `PERSON_NOT_FOUND`, any reason of `INVALID_ARGUMENT`, or an unknown
    /// outcome.
    write cancel_uin(personal_id: String) -> WriteResponse =
        CancelUin(CancelUinRequest { cancel: Some(CancelPersonalId { personal_id }) });

    /// Checks the structure of a number without reading the registry. An invalid structure is reported in the response, never as
    /// an error.
    ///
    /// # Errors
    /// Any reason of `INVALID_ARGUMENT` for the other arguments, or no response within the deadline.
    ask check_uin(request: CheckUinStructureRequest) -> CheckUinStructureResponse =
        CheckUinStructure(CheckUinStructureRequest { ..request });
}

fn assign(key: PersonKey, place_code: String, replace: bool) -> AssignPersonalId {
    AssignPersonalId { key: Some(key), new_personal_id: Some(NewPersonalId { place_code }), replace }
}
