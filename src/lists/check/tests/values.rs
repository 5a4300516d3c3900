//! How a check reads old addresses, deaths and coded values, and what it says about a near miss.

use serde_json::json;

use super::registry::Setup;
use super::{AN, BINH, Desk, HAI, MAI, expect, six};
use super::{Memory, woman};

const HOME: &str = "Phường Hoàn Kiếm, Hà Nội";
const ELSEWHERE: &str = "Phường Bến Thành, Thành phố Hồ Chí Minh";

#[tokio::test]
async fn new_address_is_compared_instead_of_the_old_one() {
    let registry = six(Setup::default());
    let rows = |wrong, right| {
        [(format!("{AN}|{HOME}|{ELSEWHERE}"), wrong), (format!("{AN}|{ELSEWHERE}|{HOME}"), right)]
    };
    for titles in [
        "Địa chỉ cũ|Địa chỉ mới",
        "Nơi thường trú (cũ)|Nơi thường trú",
        "Địa chỉ trước sáp nhập|Địa chỉ sau sáp nhập",
    ] {
        expect(&registry, &format!("Họ tên|Ngày sinh|CCCD|{titles}"), &rows("differs", "same")).await;
    }
    expect(&registry, "Họ tên|Ngày sinh|CCCD|Địa chỉ mới|Địa chỉ cũ", &rows("same", "differs")).await;
}

#[tokio::test]
async fn list_of_the_dead_is_right_if_its_people_are_dead() {
    let rows = [
        (format!("{BINH}|02/03/2026|Tại nhà"), "same"),
        (format!("{AN}|02/03/2026|Tại nhà"), "differs"),
        (format!("{BINH}||"), "dead_or_missing"),
    ];
    for header in [
        "Họ tên|Ngày sinh|CCCD|Ngày chết|Nơi chết",
        "Họ tên người chết|Ngày sinh|CCCD|Ngày, tháng, năm mất|Nguyên nhân chết",
    ] {
        expect(&six(Setup::default()), header, &rows).await;
        assert!(Desk::csv(header, &[&rows[0].0]).check(&six(Setup::default())).await.0.agrees(), "{header}");
    }
}

#[tokio::test]
async fn coded_value_is_read_and_an_unknown_one_is_unreadable() {
    let rows = [
        (format!("{HAI}|M - Nam|VNM - Viet Nam"), "same"),
        (format!("{HAI}|Nam|VNM"), "same"),
        (format!("{HAI}|F - Nữ|VNM - Viet Nam"), "differs"),
        (format!("{HAI}|M - Nam|KOR - Korea"), "differs"),
        (format!("{HAI}|Nam|\"VN\nFRA\""), "differs"),
        (format!("{HAI}|Nam|Việt"), "unreadable unreadable_cell"),
        (format!("{HAI}|Nam|TQ"), "unreadable unreadable_cell"),
        (
            format!("{}|Nam|VN", HAI.replace("001078700033", "đang làm")),
            "unreadable found_by_name unreadable_cell",
        ),
    ];
    expect(&six(Setup::default()), "HỌ TÊN (*)|NGÀY SINH (*)|SỐ CCCD (*)|GIỚI TÍNH (*)|QUỐC TỊCH (*)", &rows)
        .await;
}

#[tokio::test]
async fn near_miss_without_an_id_says_which_cell_to_check() {
    let header = "Họ và tên|Ngày tháng năm sinh|Nam|Nữ|Thường trú";
    for (row, reasons, marked) in [
        (format!("14/02/1978||x|{HOME}"), &["namesake_of_other_gender"][..], &[3][..]),
        (format!("15/02/1978|x||{HOME}"), &["namesake_with_other_birth_date"], &[1]),
        (format!("14/02/1977|x||{HOME}"), &["namesake_with_other_birth_date"], &[1]),
        (format!("15/02/1978|x||{ELSEWHERE}"), &[], &[]),
        (format!("15/02/1978||x|{HOME}"), &[], &[]),
    ] {
        let registry = six(Setup::default());
        let (summary, _) = Desk::csv(header, &[format!("Vũ Đức Hải|{row}")]).check(&registry).await;
        let finding = &summary.outcomes().next().unwrap().2[0];
        let found: Vec<&str> = finding.reasons.iter().map(|reason| reason.word()).collect();
        assert_eq!(
            (finding.outcome.word(), &found[..], &finding.marked[..]),
            ("not_found", reasons, marked),
            "{row}"
        );
        assert!(registry.guesses().await.is_empty());
    }
}

#[tokio::test]
async fn value_under_review_is_never_the_same() {
    let registry = six(Setup { under_review: &["gender"], ..Setup::default() });
    let rows = [("Nam", "partly_compared under_review"), ("Nữ", "differs under_review"), ("", "same")];
    let rows = rows.map(|(gender, result)| (format!("{AN}|{gender}"), result));
    expect(&registry, "Họ tên|Ngày sinh|CCCD|Giới tính", &rows).await;
}

#[tokio::test]
async fn death_without_a_date_is_unreadable() {
    let rows = [format!("{BINH}|02/03/2026"), format!("{AN}|không rõ"), format!("{MAI}|-")];
    for forbidden in [&[][..], &["physical_status"]] {
        let registry = six(Setup { forbidden, ..Setup::default() });
        let results = Desk::csv("Họ tên|Ngày sinh|CCCD|Ngày chết", &rows).results(&registry).await;
        assert_eq!(results, ["same", "unreadable unreadable_cell", "same"]);
    }
}

#[tokio::test]
async fn date_of_death_belongs_to_the_person_who_is_called_dead() {
    let rows =
        [(format!("{BINH}|{AN}|02/03/2026"), "same"), (format!("{AN}|{BINH}|02/03/2026"), "dead_or_missing")];
    for header in [
        "Họ tên người chết|Ngày sinh|CCCD|Họ tên người nhận|Ngày sinh|CCCD|Ngày chết",
        "Người chết|||Người nhận mai táng phí|||Ngày chết\nHọ tên|Ngày sinh|CCCD|Họ tên|Ngày sinh|CCCD|",
    ] {
        expect(&six(Setup::default()), header, &rows).await;
        assert!(Desk::csv(header, &[&rows[0].0]).check(&six(Setup::default())).await.0.agrees(), "{header}");
    }
}

#[tokio::test]
async fn place_is_read_with_its_code_but_not_beside_another_one() {
    let (registry, unreadable) = (six(Setup::default()), "unreadable unreadable_cell");
    let coded = [
        (format!("{AN}|01 - Hà Nội|00070 - Phường Hoàn Kiếm"), "same"),
        (format!("{AN}|01-TP Hà Nội|00070-Hoàn Kiếm"), "same"),
        (format!("{AN}|79 - Thành phố Hồ Chí Minh|Bến Thành"), "differs"),
        (format!("{AN}|01 - Hà Nội|00004 - Phường Hoàn Kiếm"), unreadable),
    ];
    expect(&registry, "Họ tên|Ngày sinh|CCCD|Tỉnh|Xã", &coded).await;
    let stacked = [
        (format!("{AN}|\"Thường trú: {ELSEWHERE}\nTạm trú: {HOME}\""), unreadable),
        (format!("{AN}|\"Thường trú: Phường Ba Đình, Hà Nội\nTạm trú: {HOME}\""), unreadable),
        (format!("{AN}|\"Số 9 Điện Biên Phủ,\n{HOME}\""), "same"),
    ];
    expect(&registry, "Họ tên|Ngày sinh|CCCD|Nơi cư trú", &stacked).await;
}

#[tokio::test]
async fn temporary_residence_is_not_compared_with_another_residence() {
    let at = |code: &str| json!({"unit_code": code, "unit_edition": "v34"});
    let homes = json!({"current_residence": at("00070"), "temporary_residences": [{"address": at("00004")}]});
    let registry =
        Memory::new(Setup::default(), vec![woman("001190000017", "Lê Thị Hoa", "1990-05-17", homes)]);
    let row = |ward: &str| format!("Lê Thị Hoa|17/05/1990|001190000017|Phường {ward}, Hà Nội");
    let rows = [(row("Ba Đình"), "same"), (row("Hoàn Kiếm"), "differs")];
    expect(&registry, "Họ tên|Ngày sinh|CCCD|Tạm trú", &rows).await;
}

#[tokio::test]
async fn identical_columns_of_numbers_describe_one_person() {
    let row = |person: &str| (format!("{person}|Lê Thị Mẹ|{}", person.rsplit('|').next().unwrap()), "same");
    expect(&six(Setup::default()), "Họ tên|Ngày sinh|Mã định danh|Họ tên mẹ|Số CCCD", &[row(AN)]).await;
}
