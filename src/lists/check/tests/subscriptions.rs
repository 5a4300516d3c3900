//! Tests of `--subscribe`.

use dancu_proto::registry::PartialDate;

use super::{AN, BINH, Check, Desk, Ending, HAI, LAN, List, MAI, Setup, six};
use crate::check::Subscriber;

#[tokio::test]
async fn only_people_who_were_identified_are_subscribed_to() {
    let (other_birthday, other_name) = (MAI.replace("23/", "24/"), LAN.replace("Lan", "Làn"));
    let rows = [(" 007 ", AN), ("2", &other_birthday), ("3", BINH), ("", HAI), ("5", &other_name), ("6", AN)];
    let rows = rows.map(|(reference, row)| format!("{reference},{}", row.replace('|', ",")));
    let desk = Desk::csv("Mã KH,Họ và tên,Ngày sinh,Số CCCD", &rows);
    let registry = six(Setup { ignores_diacritics: true, ..Setup::default() });
    let prepare = async |column: &str| {
        let (feed, until) = ("customers".to_owned(), PartialDate { year: 2030, month: 1, day: 1 });
        let subscriber =
            Some(Subscriber { feed, until, column: column.to_owned(), has_number_formats: false });
        Check::against(registry.clone(), List::open(&desk.list, None).unwrap(), &desk.copy(), subscriber)
            .await
    };
    let refused = prepare("Mã").await.err().unwrap().to_string();
    assert!(refused.contains("\"Mã KH\""), "{refused}");

    let Ending::Done(summary) = prepare("ma kh").await.unwrap().run(true, |_| {}).await.unwrap() else {
        panic!("the check stopped")
    };
    assert_eq!(*registry.subscribed.lock().await, [("007".to_owned(), 1), ("6".to_owned(), 1)].into());
    let reasons = &summary.json(&desk.copy())["reasons"];
    assert!(reasons["subscribed"] == 2 && reasons["not_subscribed"] == 4, "{reasons}");
    assert_eq!(registry.guesses().await, [(3, 1)].into(), "a subscription costs no guess");
}
