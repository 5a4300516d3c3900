//! Gets the user's answers about the columns that are in doubt: from a terminal, or as they were saved for an earlier file.
//!
//! Saved answers are mapping files with nothing but the table `[answers]`, in the user's configuration directory. Each is named
//! after a hash of a sheet's headers, and contains no value from any row.

use std::collections::BTreeMap;
use std::io::{IsTerminal as _, stderr};
use std::path::PathBuf;

use dancu_files::{Replacement, create_directory, parent_of};
use dancu_sha256::{Sha256, hex};
use dancu_ui::failure::file_failure;
use dancu_ui::language::{localize, spaced_word, tr};
use dancu_ui::output::asked;
use dancu_ui::{Failure, errln};

use super::columns::{ID_NUMBER, Mapping, TOKEN, is_letter};
use super::layout::{Layout, SheetLayout, Understood, column_letter};
use super::open::Purpose;
use super::recognition::corrections::{Assignment, CONFIRMED, Corrections, IGNORED, assignment, assignments};
use super::recognition::deaths::DATE_OF_DEATH;
use crate::check::is_compared_field;
use crate::m;

/// The text after the `@` of an answer that adds a person.
pub const NEW_PERSON: &str = "new";

/// The fields that the user is offered for a column. The field of a document number does not say which document it is for.
pub fn offered_fields() -> impl Iterator<Item = String> {
    assignments()
        .map(|it| it.to_string())
        .filter(|field| is_compared_field(field) && !field.starts_with("credentials"))
}

/// A field in words, with the part if the field can be split over several columns. A document has the name of its type.
pub fn field_label(field: &str) -> String {
    if let Some((Assignment::GenderCodes(gender), _)) = assignment(field) {
        return format!("{} (1: {})", spaced_word("gender"), spaced_word(gender));
    }
    let (field, part) = field.split_once('.').unwrap_or((field, ""));
    let parts = part.split("_and_").map(spaced_word).collect::<Vec<_>>().join(", ");
    match (field, part) {
        (ID_NUMBER, _) => localize(m::ANSWER_ID_NUMBER),
        ("physical_status", "since") => localize(m::ANSWER_DEATH),
        ("credentials", _) => parts,
        (_, "" | "detail") => spaced_word(field),
        _ => format!("{} ({parts})", spaced_word(field)),
    }
}

/// The undecided columns, each with the reason; `None` if there are none.
pub fn undecided(layout: &Layout) -> Option<String> {
    let described = |column: &Understood| format!("{:?} ({})", column.column, column.doubt.map_or("", tr));
    let columns: Vec<String> = layout.undecided().into_iter().map(described).collect();
    (!columns.is_empty()).then(|| columns.join("; "))
}

/// The directory of saved answers.
pub struct SavedAnswers {
    directory: Option<PathBuf>,
    purpose: Purpose,
}

impl SavedAnswers {
    /// The current user's answers. Those for imports are separate, because a check reads columns that an import must dismiss.
    pub fn of_user(purpose: Purpose) -> Self {
        let variable = |name| std::env::var_os(name).map(PathBuf::from).filter(|path| path.is_absolute());
        let base = variable("XDG_CONFIG_HOME").or_else(|| Some(variable("HOME")?.join(".config")));
        Self::at(base.map(|base| base.join("dancu/answers")), purpose)
    }

    /// Keeps one agency's answers apart from those of the others that share this user.
    #[must_use]
    pub fn of_agency(self, id: &str) -> Self {
        Self { directory: self.directory.map(|all| all.join(dancu_sha256::hex(id.as_bytes()))), ..self }
    }

    pub(super) fn at(directory: Option<PathBuf>, purpose: Purpose) -> Self {
        Self { directory, purpose }
    }

    fn path(&self, sheet: &SheetLayout) -> Option<PathBuf> {
        let own = sheet.columns.iter().filter(|column| !column.is_result() && !is_letter(&column.column));
        let headers = own.map(|column| column.column.as_str()).collect::<Vec<_>>().join("\n");
        let prefix = if self.purpose == Purpose::Check { "check" } else { "import" };
        Some(self.directory.as_ref()?.join(format!("{prefix}-{}.toml", hex(&Sha256::digest(headers)[..8]))))
    }

    /// The answers for the sheets of a file, and a sentence for each file that they come from.
    ///
    /// # Errors
    /// If such a file cannot be read or is invalid.
    pub fn load(&self, layout: &Layout) -> Result<(Corrections, Vec<String>), Failure> {
        let mut paths: Vec<PathBuf> =
            layout.sheets.iter().filter_map(|sheet| self.path(sheet)).filter(|path| path.exists()).collect();
        paths.dedup();
        let mut answers = Corrections::new();
        for path in &paths {
            answers.extend(Mapping::load(path)?.answers);
        }
        // That a column stated no death was true of the rows of an earlier file, and says nothing about these.
        for column in layout.sheets.iter().flat_map(|sheet| &sheet.columns) {
            if column.doubt == Some(m::DOUBT_DEATHS) || column.field == DATE_OF_DEATH {
                answers.retain(|name, answer| *name != column.column || assignment(answer).is_some());
            }
        }
        Ok((answers, paths.iter().map(|path| localize(m::AnswersLoaded { file: path.display() })).collect()))
    }

    /// Saves the answers for the sheets of a file, and returns a sentence for each file that it writes.
    ///
    /// # Errors
    /// If the user has no home directory, or a file cannot be written.
    pub fn save(&self, layout: &Layout, answers: &Corrections) -> Result<Vec<String>, Failure> {
        let mut written = Vec::new();
        for sheet in &layout.sheets {
            let own: BTreeMap<_, _> =
                sheet.columns.iter().filter_map(|column| answers.get_key_value(&column.column)).collect();
            if own.is_empty() {
                continue;
            }
            let path = self.path(sheet).ok_or_else(|| Failure::Input(localize(m::ANSWERS_NO_HOME)))?;
            let text = toml::to_string(&BTreeMap::from([("answers", own)])).map_err(Failure::fault)?;
            let write = || Replacement::new(&path)?.write(text.as_bytes());
            create_directory(parent_of(&path), 0o700)
                .and_then(|()| write())
                .map_err(|e| file_failure("write", &path, &e))?;
            written.push(localize(m::AnswersSaved { file: path.display() }));
        }
        written.dedup();
        Ok(written)
    }
}

/// Opens a file with the answers that were saved for its headers. With `may_ask`, a user at a terminal is then asked until no
/// doubt is left, or until the user postpones all that are.
///
/// # Errors
/// If `open` fails, or answers cannot be loaded or saved.
pub fn resolve<T>(
    purpose: Purpose,
    may_ask: bool,
    open: impl Fn(&Corrections) -> Result<T, Failure>,
    layout: fn(&T) -> &Layout,
) -> Result<T, Failure> {
    let (saved, mut opened) = (SavedAnswers::of_user(purpose), open(&Corrections::new())?);
    let (loaded, sources) = saved.load(layout(&opened))?;
    sources.iter().for_each(|source| errln!("dancu: {source}"));
    if !loaded.is_empty() {
        opened = open(&loaded)?;
    }
    let (mut answers, mut postponed) = (loaded.clone(), Vec::new());
    while may_ask && stderr().is_terminal() {
        let (mut undecided, before) = (layout(&opened).undecided(), answers.clone());
        undecided.retain(|column| !postponed.contains(&column.column));
        for column in undecided {
            match ask(layout(&opened), column, purpose) {
                Some(answer) => drop(answers.insert(column.column.clone(), answer)),
                None => postponed.push(column.column.clone()),
            }
        }
        if answers == before {
            break;
        }
        opened = open(&answers)?;
    }
    let is_yes = |reply: String| reply.to_lowercase().starts_with(['y', 'c']);
    if answers != loaded && asked(&format!("{} ", tr(m::ANSWERS_SAVE))).is_some_and(is_yes) {
        saved.save(layout(&opened), &answers)?.iter().for_each(|file| errln!("dancu: {file}"));
    }
    Ok(opened)
}

/// Asks about one column; `None` if the user postpones it.
fn ask(layout: &Layout, column: &Understood, purpose: Purpose) -> Option<String> {
    let mut choices = vec![(IGNORED.to_owned(), localize(m::ANSWER_IGNORED))];
    if !column.field.is_empty() {
        choices
            .push((CONFIRMED.to_owned(), localize(m::AnswerConfirmed { field: field_label(&column.field) })));
    }
    let fields = offered_fields().filter(|field| purpose == Purpose::Check || *field != TOKEN);
    choices.extend(fields.map(|field| (field.clone(), field_label(&field))));
    let (letter, title) = (column_letter(column.position), format!("{:?}", column.column));
    let answer = choose(&localize(m::AnswerWhat { letter, title, why: column.doubt? }), choices)?;
    if purpose == Purpose::Import || [IGNORED, CONFIRMED].contains(&answer.as_str()) {
        return Some(answer);
    }
    let people = layout.people_beside(&column.column).into_iter();
    let people = people
        .map(|it| (it.column.clone(), localize(m::AnswerPerson { column: format!("{:?}", it.column) })));
    let whose = choose(
        tr(m::ANSWER_WHOSE),
        people.chain([(NEW_PERSON.to_owned(), localize(m::ANSWER_NEW_PERSON))]).collect(),
    )?;
    Some(format!("{answer}@{whose}"))
}

/// Lets the user select one of the values by the number of its label; `None` for an empty reply, or without a terminal.
fn choose(question: &str, choices: Vec<(String, String)>) -> Option<String> {
    let menu: Vec<String> =
        (1..).zip(&choices).map(|(number, (_, label))| format!("{number:4}  {label}\n")).collect();
    let mut prompt = format!("\n{question}\n{}{} ", menu.concat(), tr(m::ANSWER_PROMPT));
    loop {
        let reply = asked(&prompt).filter(|reply| !reply.is_empty())?;
        match reply.parse::<usize>().ok().and_then(|number| choices.get(number.checked_sub(1)?)) {
            Some((value, _)) => return Some(value.clone()),
            None => prompt = format!("{} ", tr(m::ANSWER_PROMPT)),
        }
    }
}
