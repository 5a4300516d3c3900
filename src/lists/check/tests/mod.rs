//! Tests of `dancu check` against a registry in memory. The tests against a cluster are in `tests/it/check_list.rs`.

mod files;
mod identity;
mod layouts;
mod measurement;
mod people;
mod protection;
mod registry;
mod scope;
mod subscriptions;
mod values;

use std::path::PathBuf;
use std::sync::Arc;

use dancu_proto::registry::Person;
use dancu_ui::Failure;
use serde_json::{Value, json};
use tempfile::TempDir;

use self::registry::{Memory, Setup};
use super::{Check, Ending, List, Summary};

/// The header of most lists in these tests.
const HEADER: &str = "Số CCCD,Họ và tên,Ngày sinh,Giới tính,Nơi thường trú";

/// Two communes of Hà Nội and one of Đà Nẵng, as a list writes them.
const HOAN_KIEM: &str = "\"Phường Hoàn Kiếm, Hà Nội\"";
const BA_DINH: &str = "\"Phường Ba Đình, Hà Nội\"";
const HAI_CHAU: &str = "\"Phường Hải Châu, Đà Nẵng\"";

/// A living woman of the commune Hoàn Kiếm. `more` replaces or adds fields.
fn woman(id: &str, name: &str, born: &str, more: Value) -> Person {
    let (family, given) = name.split_once(' ').unwrap();
    let mut person = json!({
        "personal_id": id, "birth_name": { "family": family, "given": given }, "birth_date": born, "gender": "female",
        "permanent_residence": { "unit_code": "00070", "unit_edition": "v34" },
    });
    person.as_object_mut().unwrap().extend(more.as_object().cloned().unwrap_or_default());
    dancu_ui::json::read_value(&person).unwrap()
}

fn dead() -> Value {
    json!({ "physical_status": { "kind": "deceased" } })
}

fn in_ba_dinh() -> Value {
    json!({ "permanent_residence": { "unit_code": "00004", "unit_edition": "v34" } })
}

/// Rows with a name, a birth date and a personal id: two living men, two living women, a dead man and a dead woman.
const AN: &str = "Trần Văn An|17/05/1950|001050700011";
const HAI: &str = "Vũ Đức Hải|14/02/1978|001078700033";
const MAI: &str = "Lê Thị Mai|23/08/1953|001153700022";
const LAN: &str = "Đỗ Ngọc Lan|30/11/1981|001181700044";
const BINH: &str = "Phạm Hữu Bình|19/03/1948|001048700055";
const OANH: &str = "Bùi Kim Oanh|21/07/1949|001149700066";

/// A registry with those six people.
fn six(setup: Setup) -> Arc<Memory> {
    let person = |row: &str| {
        let [name, born, id] = row.split('|').collect::<Vec<_>>()[..] else { panic!("{row}") };
        let born = born.rsplit('/').collect::<Vec<_>>().join("-");
        let mut more = if [BINH, OANH].contains(&row) { dead() } else { json!({}) };
        more["gender"] = json!(if id.starts_with("0010") { "male" } else { "female" });
        more["nationalities"] = json!(["VN"]);
        woman(id, name, &born, more)
    };
    Memory::new(setup, [AN, HAI, MAI, LAN, BINH, OANH].map(person).to_vec())
}

/// A list in a temporary directory.
struct Desk {
    directory: TempDir,
    list: PathBuf,
}

impl Desk {
    fn with(name: &str, content: impl AsRef<[u8]>) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let list = directory.path().join(name);
        std::fs::write(&list, content).unwrap();
        Self { directory, list }
    }

    fn csv(header: &str, rows: &[impl AsRef<str>]) -> Self {
        let lines = std::iter::once(header).chain(rows.iter().map(AsRef::as_ref));
        Self::with("list.csv", lines.flat_map(|line| [line, "\n"]).collect::<String>())
    }

    fn copy(&self) -> PathBuf {
        self.directory.path().join("copy.ndjson")
    }

    async fn prepare(&self, registry: &Arc<Memory>) -> Check {
        Check::against(registry.clone(), List::open(&self.list, None).unwrap(), &self.copy(), None)
            .await
            .unwrap()
    }

    async fn run(&self, registry: &Arc<Memory>, keep_going: bool) -> Result<Ending, Failure> {
        self.prepare(registry).await.run(keep_going, |_| {}).await
    }

    /// Checks the whole list, and returns the summary and the rows of the copy.
    async fn check(&self, registry: &Arc<Memory>) -> (Summary, Vec<Value>) {
        let Ending::Done(summary) = self.run(registry, false).await.unwrap() else {
            panic!("the check stopped")
        };
        let copy = std::fs::read_to_string(self.copy()).unwrap();
        (*summary, copy.lines().map(|row| serde_json::from_str(row).unwrap()).collect())
    }

    /// The result of each row, followed by its reasons.
    async fn results(&self, registry: &Arc<Memory>) -> Vec<String> {
        self.check(registry).await.1.iter().map(result).collect()
    }
}

fn result(row: &Value) -> String {
    let words = std::iter::once(&row["result"]).chain(row["reasons"].as_array().unwrap());
    words.map(|word| word.as_str().unwrap()).collect::<Vec<_>>().join(" ")
}

/// Checks each row as a list of its own, and compares its result and reasons.
async fn expect(registry: &Arc<Memory>, header: &str, rows: &[(impl AsRef<str>, &str)]) {
    for (row, expected) in rows {
        assert_eq!(Desk::csv(header, &[row]).results(registry).await, [*expected], "{}", row.as_ref());
    }
}
