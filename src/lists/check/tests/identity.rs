//! A row never ends at the wrong person.

use serde_json::{Value, json};

use super::registry::{Memory, Setup};
use super::{BA_DINH, Desk, HAI_CHAU, HEADER, HOAN_KIEM, dead, expect, in_ba_dinh, result, woman};

#[tokio::test]
async fn stated_number_is_not_overridden_by_a_name() {
    let people = vec![
        woman("001160500321", "Mạc Liên", "1960-02-20", dead()),
        woman("001170600456", "Âu Nga", "1970-06-15", json!({ "old_id_numbers": ["013579246"] })),
    ];
    let registry = Memory::new(Setup::default(), people.clone());
    let rows = [
        (format!("048160777888,Mạc Liên,1960,Nữ,{HAI_CHAU}"), "not_found namesake_with_other_number"),
        (format!("001160777888,Mạc Liên,20/02/1960,Nữ,{HOAN_KIEM}"), "not_found namesake_with_other_number"),
        (format!("024681357,Âu Nga,15/06/1970,Nữ,{HOAN_KIEM}"), "not_found namesake_with_other_number"),
    ];
    expect(&registry, HEADER, &rows).await;
    assert!(registry.guesses().await.is_empty(), "a namesake is not asked about");
    let mistyped = [
        ("001170600465,Âu Nga,15/06/1970,Nữ,", "differs found_by_name"),
        ("013579240,Âu Nga,1970,Nữ,", "differs found_by_name partial_date"),
        ("001160500821,Mạc Liên,20/02/1960,Nữ,", "dead_or_missing found_by_name"),
    ];
    expect(&registry, HEADER, &mistyped).await;
    let blind = Memory::new(Setup { hides_ids: true, ..Setup::default() }, people);
    expect(&blind, HEADER, &rows[1..2]).await;
}

#[tokio::test]
async fn other_cells_tell_namesakes_apart_without_a_guess() {
    let people = vec![
        woman("001180000001", "Ông Thủy", "1980-09-21", dead()),
        woman("001180700002", "Ông Thuỷ", "1980-09-21", in_ba_dinh()),
        woman("001080900003", "Ông Thủy", "1980-09-21", json!({ "gender": "male" })),
    ];
    let registry = Memory::new(Setup::default(), people);
    let rows = [
        (format!(",Ông Thủy,21/09/1980,Nữ,{BA_DINH}"), "same found_by_name"),
        (format!(",Ông Thuỷ,21/09/1980,Nữ,{HOAN_KIEM}"), "dead_or_missing found_by_name"),
        (",Ông Thủy,21/09/1980,Nam,".to_owned(), "same found_by_name"),
        (",Ông Thủy,21/09/1980,Nữ,".to_owned(), "ambiguous several_namesakes"),
        (",Ông Thủy,21/09/1980,Nữ,Hà Nội".to_owned(), "ambiguous several_namesakes"),
        (format!(",Ông Thủy,21/09/1980,Nữ,{HAI_CHAU}"), "ambiguous unconfirmed_namesake"),
    ];
    expect(&registry, HEADER, &rows).await;
    assert!(registry.guesses().await.is_empty());
}

#[tokio::test]
async fn namesakes_on_later_pages_and_with_vaguer_dates_count() {
    let mut people: Vec<_> =
        (0..450).map(|n| woman(&format!("001175{n:06}"), "La Hường", "1975-06-01", Value::Null)).collect();
    people.extend([
        woman("001175900001", "La Hương", "1975-01-20", dead()),
        woman("001175900002", "La Hương", "1975-12-20", Value::Null),
        woman("001165900003", "Từ Yến", "1965-03-14", dead()),
        woman("001165900004", "Từ Yến", "1965", Value::Null),
        woman("001166900005", "Từ Oanh", "1966-03-14", dead()),
        woman("001166900006", "Từ Oanh", "1966-03", Value::Null),
    ]);
    let rows = ["La Hương,1975", "La Huong,1975", "Từ Yến,14/03/1965", "Từ Oanh,14/03/1966"]
        .map(|row| (format!(",{row},Nữ,{HOAN_KIEM}"), "ambiguous several_namesakes"));
    expect(&Memory::new(Setup::default(), people), HEADER, &rows).await;
}

#[tokio::test]
async fn only_namesake_needs_more_than_a_birth_year() {
    let people = vec![
        woman("001150000001", "Sầm Gái", "1950-04-09", dead()),
        woman("001151000002", "Sầm Mận", "1951-04-09", Value::Null),
    ];
    let doubt = "ambiguous unconfirmed_namesake";
    let rows = [
        (",Sầm Mận,1951,Nữ,".to_owned(), doubt),
        (format!(",Sầm Mận,1951,Nữ,{HAI_CHAU}"), doubt),
        (",Sầm Gái,1950,Nữ,Hà Nội".to_owned(), doubt),
        (format!(",Sầm Gái,09/04/1950,Nữ,{HAI_CHAU}"), doubt),
        (",Sầm Mận,04/09/1951,Nữ,".to_owned(), doubt),
        (format!(",Sầm Mận,04/09/1951,Nữ,{HOAN_KIEM}"), "differs found_by_name"),
        (format!(",Sầm Mận,09/04/1951,Nữ,{HAI_CHAU}"), "differs found_by_name"),
        (format!(",Sầm Gái,1950,Nữ,{HOAN_KIEM}"), "dead_or_missing found_by_name partial_date"),
        (",Sầm Mận,09/04/1951,Nam,".to_owned(), "not_found namesake_of_other_gender"),
        (",Sầm Mận,,Nữ,".to_owned(), "not_compared not_searched"),
    ];
    expect(&Memory::new(Setup::default(), people), HEADER, &rows).await;
}

#[tokio::test]
async fn exchanged_ids_of_twins_are_blamed_on_the_id() {
    let twins = vec![
        woman("001310000011", "Cao Mai", "2010-10-22", Value::Null),
        woman("001310000012", "Cao Đào", "2010-10-22", dead()),
        woman("001311000021", "Lã Thúy", "2011-10-22", Value::Null),
        woman("001311000022", "Lã Thùy", "2011-10-22", Value::Null),
    ];
    let rows = [
        "001310000012,Cao Mai,22/10/2010",
        "001310000011,Cao Đào,22/10/2010",
        "001311000022,Lã Thúy,22/10/2011",
    ];
    let desk = Desk::csv("Số CCCD,Họ và tên,Ngày sinh", &rows);
    for row in desk.check(&Memory::new(Setup::default(), twins.clone())).await.1 {
        assert_eq!(result(&row), "other_person namesake_with_other_number");
        assert_eq!(
            (&row["verdicts"], &row["standing"]),
            (&json!({ "personal_id": "different" }), &json!(""))
        );
    }
    let without_search = Memory::new(Setup { cannot_search: true, ..Setup::default() }, twins);
    let expected = ["dead_or_missing name_or_number", "differs name_or_number", "differs only_diacritics"];
    assert_eq!(desk.results(&without_search).await, expected);
}

#[tokio::test]
async fn missing_diacritics_do_not_make_another_person() {
    let people = vec![woman("001182000031", "Đỗ Hạnh", "1982-02-11", Value::Null)];
    let rows = [
        ("001182000031,Do Hanh,02/11/1982,Nữ,", "differs only_diacritics"),
        ("001182000031,DO HANH,11/02/1983,Nữ,", "differs only_diacritics"),
        ("001182000031,Đỗ Hành,11/02/1982,Nữ,", "differs only_diacritics"),
        ("001182000031,Vũ Tâm,12/03/1982,Nữ,", "other_person"),
    ];
    expect(&Memory::new(Setup::default(), people.clone()), HEADER, &rows).await;
    let bank = Memory::new(Setup { ignores_diacritics: true, ..Setup::default() }, people);
    expect(&bank, HEADER, &[("001182000031,DO HANH,11/02/1982,Nữ,", "same loose_match")]).await;
    assert!(bank.guesses().await.is_empty());
}

#[tokio::test]
async fn agency_that_may_not_search_learns_why_and_can_use_a_second_number() {
    let people =
        vec![woman("001182000031", "Đỗ Hạnh", "1982-02-11", json!({ "old_id_numbers": ["013579246"] }))];
    let registry = Memory::new(Setup { cannot_search: true, ..Setup::default() }, people);
    let rows = [",,Lý Sen,11/02/1982", "001182999888,013579246,Đỗ Hạnh,11/02/1982"];
    let rows = Desk::csv("Số CCCD,Số CMND,Họ và tên,Ngày sinh", &rows).check(&registry).await.1;
    assert_eq!(
        rows.iter().map(result).collect::<Vec<_>>(),
        ["not_compared not_searched", "differs found_by_other_number"]
    );
    assert!(rows[0]["note"].as_str().unwrap().ends_with("it may not read birth dates"), "{}", rows[0]);
}

#[tokio::test]
async fn provincial_agency_learns_that_it_does_not_see_everyone() {
    let people = vec![woman("001182000031", "Đỗ Hạnh", "1982-02-11", Value::Null)];
    let rows = [
        (",Lý Sen,11/02/1982,Nữ,", "not_found only_own_provinces"),
        ("048182000777,Lý Sen,11/02/1982,Nữ,", "not_found only_own_provinces"),
        (",Đỗ Hạnh,11/02/1982,Nữ,", "same found_by_name only_own_provinces"),
        ("001182000031,Đỗ Hạnh,11/02/1982,Nữ,", "same"),
    ];
    expect(&Memory::new(Setup { is_provincial: true, ..Setup::default() }, people), HEADER, &rows).await;
}

#[tokio::test]
async fn namesake_does_not_win_by_an_empty_record() {
    let province = json!({ "unit_code": "01", "unit_edition": "v34" });
    for (residence, expected) in [
        (Value::Null, "ambiguous several_namesakes"),
        (province, "ambiguous several_namesakes"),
        (in_ba_dinh()["permanent_residence"].clone(), "same found_by_name"),
    ] {
        let people = vec![
            woman("001150000001", "Bùi Tám", "1950-10-15", dead()),
            woman("001150000002", "Bùi Tám", "1950-10-15", json!({ "permanent_residence": residence })),
        ];
        let rows = [(format!(",Bùi Tám,15/10/1950,Nữ,{BA_DINH}"), expected)];
        expect(&Memory::new(Setup::default(), people), HEADER, &rows).await;
    }
}

#[tokio::test]
async fn number_that_the_record_lacks_is_not_same() {
    let people = vec![
        woman("001188000404", "Lê Hoa", "1988-01-20", Value::Null),
        woman("001155000707", "Lê Bình", "1955-09-30", json!({ "old_id_numbers": ["125000707"] })),
    ];
    let rows = [
        ("001188000404,125000707,Lê Hoa,20/01/1988", "partly_compared not_known"),
        (",285999887,Lê Hoa,20/01/1988", "partly_compared found_by_name not_known"),
        ("001155000707,125000707,Lê Bình,30/09/1955", "same"),
    ];
    expect(&Memory::new(Setup::default(), people), "Số CCCD,Số CMND,Họ và tên,Ngày sinh", &rows).await;
}

#[tokio::test]
async fn name_with_other_diacritics_is_not_same_even_if_the_policy_ignores_them() {
    let people = vec![woman("001315000505", "Lê Ánh", "2015-05-19", Value::Null)];
    let rows = [
        ("001315000505,Lê Anh,19/05/2015,Nữ,", "partly_compared loose_match only_diacritics"),
        ("001315000505,LÊ ẢNH,19/05/2015,Nữ,", "partly_compared loose_match only_diacritics"),
        ("001315000505,Le Anh,19/05/2015,Nữ,", "same loose_match"),
    ];
    expect(&Memory::new(Setup { ignores_diacritics: true, ..Setup::default() }, people), HEADER, &rows).await;
}
