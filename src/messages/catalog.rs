//! The types `Catalog`, which holds a crate's messages in each language, and `Text`, which is a message without arguments.

use std::sync::OnceLock;
use std::{fmt, ptr};

use crate::bundle::{Bundle, id_of};
use crate::{Language, api};

/// The id of a message and the sorted names of its arguments.
pub(crate) type Signature = (&'static str, &'static [&'static str]);

/// The messages of one crate. The files of a language are parsed on first use.
pub struct Catalog {
    /// Sorted by id.
    pub(crate) signatures: &'static [Signature],
    /// Indexed by [`Language`].
    sources: [&'static [&'static str]; 2],
    locales: [OnceLock<Locale>; 2],
}

/// A catalog in one language.
struct Locale {
    bundle: Bundle,
    /// The rendered messages without arguments, in the order of the signatures.
    texts: Box<[OnceLock<String>]>,
}

impl Catalog {
    /// For generated code only.
    #[doc(hidden)]
    pub const fn new(
        signatures: &'static [Signature],
        english: &'static [&'static str],
        vietnamese: &'static [&'static str],
    ) -> Self {
        Self { signatures, sources: [english, vietnamese], locales: [OnceLock::new(), OnceLock::new()] }
    }

    /// The message without arguments that has this id.
    pub fn text(&'static self, id: &str) -> Option<Text> {
        self.index(id)
            .filter(|index| self.signatures[*index].1.is_empty())
            .map(|index| Text::new(self, index))
    }

    /// The message for a name that is only known at run time: `named("word-", "BIRTH_DATE")` is the message `word-birth_date`.
    pub fn named(&'static self, prefix: &str, name: &str) -> Option<Text> {
        self.text(&id_of(prefix, name))
    }

    /// The id and the text of every message, with `7` for each argument. For tests of the wording.
    pub fn samples(&self, language: Language) -> impl Iterator<Item = (&'static str, String)> {
        (0..self.signatures.len()).map(move |index| {
            let (id, names) = self.signatures[index];
            (id, self.format(index, language, &vec!["7".to_owned(); names.len()]))
        })
    }

    /// Describes each message that is not translated, has other arguments in its translation, or cannot be rendered.
    pub fn translation_problems(&self) -> Vec<String> {
        let parsed = self.sources.map(|sources| dancu_catalog::signatures(sources.iter().copied()));
        let mut problems = match parsed {
            [Ok(english), Ok(vietnamese)] => dancu_catalog::differences(&english, &vietnamese),
            [Err(error), _] | [_, Err(error)] => return vec![error],
        };
        for language in [Language::En, Language::Vi] {
            let bundle = &self.locale(language).bundle;
            let fails = |(id, names): &&Signature| {
                bundle.format(id, names, &vec!["7".to_owned(); names.len()]).is_none()
            };
            let failing = self.signatures.iter().filter(fails);
            problems.extend(failing.map(|(id, _)| format!("{id} cannot be rendered in {language:?}")));
        }
        problems
    }

    pub(crate) fn index(&self, id: &str) -> Option<usize> {
        self.signatures.binary_search_by_key(&id, |(id, _)| id).ok()
    }

    /// Renders a message. Falls back to English, and then to the id.
    pub(crate) fn format(&self, index: usize, language: Language, values: &[String]) -> String {
        let (id, names) = self.signatures[index];
        let format = |language| self.locale(language).bundle.format(id, names, values);
        format(language).or_else(|| format(Language::En)).unwrap_or_else(|| id.to_owned())
    }

    fn locale(&self, language: Language) -> &Locale {
        self.locales[language as usize].get_or_init(|| {
            let tag = match language {
                Language::En => "en",
                Language::Vi => "vi",
            };
            let lookup = move |id: &str| api::CATALOG.text(id).map(|text| text.render(language).to_owned());
            Locale {
                bundle: Bundle::new(tag, self.sources[language as usize], lookup),
                texts: self.signatures.iter().map(|_| OnceLock::new()).collect(),
            }
        })
    }
}

/// A message without arguments. It is a constant, so tables can hold it.
#[derive(Clone, Copy)]
pub struct Text {
    pub(crate) catalog: &'static Catalog,
    pub(crate) index: usize,
}

impl Text {
    /// For generated code only.
    #[doc(hidden)]
    pub const fn new(catalog: &'static Catalog, index: usize) -> Self {
        Self { catalog, index }
    }

    /// The id in the catalog.
    pub fn id(self) -> &'static str {
        self.catalog.signatures[self.index].0
    }

    /// The text in a language.
    pub fn render(self, language: Language) -> &'static str {
        let text = &self.catalog.locale(language).texts[self.index];
        text.get_or_init(|| self.catalog.format(self.index, language, &[]))
    }

    /// The text for logs, JSON and the wire.
    pub fn english(self) -> &'static str {
        self.render(Language::En)
    }
}

impl PartialEq for Text {
    fn eq(&self, other: &Self) -> bool {
        ptr::eq(self.catalog, other.catalog) && self.index == other.index
    }
}

impl Eq for Text {}

impl fmt::Debug for Text {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.id())
    }
}
