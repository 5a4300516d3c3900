//! The UinManagement service, which generates, cancels and reissues personal ids (12-digit national identification numbers), and
//! checks their structure. A new number has random digits. The leader generates a random value and includes it in the Raft
//! command, so every node that evaluates the command picks the same unused number.

use dancu_domain::identifier::{PersonalId, check_structure};
use dancu_domain::{date, units};
use dancu_messages::{Message, api};
use dancu_proto::error::{localizable, reject, text_of};
use dancu_proto::registry::write::Write as Op;
use dancu_proto::registry::{
    AssignPersonalId, CheckUinStructureRequest, CheckUinStructureResponse, ErrorReason, Gender, UnitEdition,
};
use tonic::Status;

use crate::service::status;

service! {
    registry::uin_management_server::UinManagement;
    write generate_uin(GenerateUinRequest) -> WriteResponse = |it| assigned(it.assign, false);
    write reissue_uin(ReissueUinRequest) -> WriteResponse = |it| assigned(it.assign, true);
    write cancel_uin(CancelUinRequest) -> WriteResponse =
        |it| Ok(Op::CancelPersonalId(status::required(it.cancel, "cancel")?));
    call check_uin_structure(CheckUinStructureRequest) -> CheckUinStructureResponse = async |_, it| check(&it);
}

fn assigned(assign: Option<AssignPersonalId>, replace: bool) -> Result<Op, Status> {
    let assign = status::required(assign, "assign")?;
    Ok(Op::AssignPersonalId(AssignPersonalId { replace, ..assign }))
}

/// Decodes a number and compares it with the values in the request.
fn check(request: &CheckUinStructureRequest) -> Result<CheckUinStructureResponse, Status> {
    let Ok(gender) = Gender::try_from(request.gender) else {
        return Err(status::invalid("gender", api::UIN_CHECK_GENDER_INVALID));
    };
    let place = request.place_code.as_str();
    let three_digits = place.len() == 3 && place.bytes().all(|byte| byte.is_ascii_digit());
    if !place.is_empty() && !three_digits {
        return Err(status::invalid("place_code", api::UIN_CHECK_PLACE_INVALID));
    }
    if let Some(birth) = &request.birth_date {
        date::check(birth)
            .map_err(|detail| reject(ErrorReason::DateInvalid, "birth_date", text_of(detail)))?;
    }
    let id = match PersonalId::parse(&request.personal_id) {
        Ok(id) => id,
        Err(problem) => return Ok(not_valid(&text_of(problem))),
    };
    let place_code = format!("{:03}", id.place());
    let agrees = match &request.birth_date {
        Some(birth) => check_structure(&request.personal_id, birth, gender).map_err(text_of),
        None if matches!(gender, Gender::Male | Gender::Female) && id.gender() != gender => {
            Err(api::PERSONAL_ID_GENDER_MISMATCH.into())
        }
        None => Ok(()),
    };
    let agrees = agrees.and_then(|()| {
        let same_place = place.is_empty() || place == place_code;
        if same_place { Ok(()) } else { Err(api::PERSONAL_ID_PLACE_MISMATCH.into()) }
    });
    let verdict = match agrees {
        Ok(()) => CheckUinStructureResponse { valid: true, ..CheckUinStructureResponse::default() },
        Err(problem) => not_valid(&problem),
    };
    Ok(CheckUinStructureResponse {
        place_name: province(&place_code).to_owned(),
        place_code,
        gender: id.gender().into(),
        birth_year: id.birth_year(),
        ..verdict
    })
}

fn not_valid(problem: &Message) -> CheckUinStructureResponse {
    CheckUinStructureResponse {
        problem: problem.english(),
        localizable: localizable(problem),
        ..CheckUinStructureResponse::default()
    }
}

/// Returns the name of a province before the 2025 mergers. In a personal id, province codes have a leading zero. Returns an empty
/// string for a country code or an unknown code.
fn province(code: &str) -> &'static str {
    let province = code.strip_prefix('0').and_then(|code| units::find(UnitEdition::V63, code));
    province.map_or("", |province| province.name)
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::PartialDate;

    use super::*;

    #[test]
    fn digits_are_decoded_and_compared() {
        let born = |year| Some(PartialDate { year, month: 0, day: 0 });
        let request =
            |personal_id: &str, birth_date, gender: Gender, place_code: &str| CheckUinStructureRequest {
                personal_id: personal_id.to_owned(),
                birth_date,
                gender: gender.into(),
                place_code: place_code.to_owned(),
            };
        use Gender::{Female, Male, Unknown, Unspecified};
        #[rustfmt::skip]
        let cases = [
            (request("001190000001", None, Unspecified, ""), ""),
            (request("001190000001", born(1990), Female, "001"), ""),
            (request("001190000001", born(1990), Unknown, ""), ""),
            (request("001190000001", born(2090), Unspecified, ""), "century"),
            (request("001190000001", born(1991), Unspecified, ""), "birth year"),
            (request("001190000001", None, Male, ""), "gender"),
            (request("001190000001", born(1990), Male, ""), "gender"),
            (request("001190000001", None, Unspecified, "079"), "place"),
            (request("000190000001", None, Unspecified, ""), "000"),
            (request("00119000000", None, Unspecified, ""), "12 digits"),
        ];
        for (i, (request, problem)) in cases.into_iter().enumerate() {
            let answer = check(&request).expect("the request is well formed");
            assert_eq!(answer.valid, problem.is_empty(), "case {i} (from 0)");
            assert!(answer.problem.contains(problem), "case {i} (from 0): {}", answer.problem);
            assert_eq!(answer.localizable.is_none(), answer.valid, "case {i} (from 0)");
        }
        let answer = check(&request("079305123456", None, Unspecified, "")).expect("well formed");
        assert_eq!((answer.place_code.as_str(), answer.gender(), answer.birth_year), ("079", Female, 2005));
        assert_eq!(answer.place_name, "Hồ Chí Minh");
        assert_eq!((province("024"), province("999"), province("003")), ("Bắc Giang", "", ""));
        for (request, field) in [
            (CheckUinStructureRequest { gender: 9, ..Default::default() }, "gender"),
            (CheckUinStructureRequest { place_code: "01".into(), ..Default::default() }, "place_code"),
            (CheckUinStructureRequest { birth_date: born(1), ..Default::default() }, "birth_date"),
        ] {
            assert!(check(&request).expect_err("malformed").message().starts_with(field));
        }
    }
}
