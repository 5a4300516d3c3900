//! A message with its arguments, and its flat form for the wire.
//!
//! The flat form is the message id and a list of name-value pairs, one for each argument. All values are strings.
//!
//! An argument can itself be a message. Its value is then the nested message's English text, and additional pairs give the nested
//! message's id and arguments. A client may ignore those additional pairs. For example, if the argument `cause` is a message with
//! the argument `max`, the list has the names `cause`, `cause-message_id` and `cause-max`.

use std::fmt::{self, Display};

use crate::{Catalog, Language, Text};

/// The name under which the id of a nested message appears, after the name of the argument.
const NESTED_ID: &str = "message_id";

/// A message that has not been rendered yet.
///
/// It deliberately does not implement `Display`: the caller must choose between [`Message::english`] and the reader's language.
#[derive(Clone, PartialEq, Eq)]
pub struct Message(pub(crate) Content);

#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Content {
    /// An entry of a catalog, and its arguments in the order of their names.
    Entry(Text, Vec<Message>),
    Verbatim(String),
}

impl Message {
    /// For generated code only.
    #[doc(hidden)]
    pub fn new(catalog: &'static Catalog, index: usize, arguments: Vec<Self>) -> Self {
        Self(Content::Entry(Text::new(catalog, index), arguments))
    }

    /// A string that is the same in every language, such as an error of the operating system.
    pub fn verbatim(text: impl Into<String>) -> Self {
        Self(Content::Verbatim(text.into()))
    }

    /// The text in a language.
    pub fn render(&self, language: Language) -> String {
        match &self.0 {
            Content::Entry(text, arguments) if arguments.is_empty() => text.render(language).to_owned(),
            Content::Entry(text, arguments) => {
                let values: Vec<String> =
                    arguments.iter().map(|argument| argument.render(language)).collect();
                text.catalog.format(text.index, language, &values)
            }
            Content::Verbatim(text) => text.clone(),
        }
    }

    /// The text for logs, JSON and the wire.
    pub fn english(&self) -> String {
        self.render(Language::En)
    }

    /// The id in the catalog; `None` for a verbatim string.
    pub fn id(&self) -> Option<&'static str> {
        match &self.0 {
            Content::Entry(text, _) => Some(text.id()),
            Content::Verbatim(_) => None,
        }
    }

    /// The names and values of the arguments in the flat form.
    pub fn arguments(&self) -> Vec<(String, String)> {
        let Content::Entry(text, arguments) = &self.0 else { return Vec::new() };
        let mut flat = Vec::new();
        for (name, argument) in text.catalog.signatures[text.index].1.iter().zip(arguments) {
            flat.push(((*name).to_owned(), argument.english()));
            let id = argument.id().map(|id| (NESTED_ID.to_owned(), id.to_owned()));
            let nested = id.into_iter().chain(argument.arguments());
            flat.extend(nested.map(|(inner, value)| (format!("{name}-{inner}"), value)));
        }
        flat
    }

    /// The message with this flat form, from the first catalog that has the id. `argument` returns the value for a name.
    ///
    /// Returns `None` if the id is unknown or an argument is missing, as in a message of a later version.
    pub fn from_flat<'a>(
        catalogs: &[&'static Catalog],
        id: &str,
        argument: &dyn Fn(&str) -> Option<&'a str>,
    ) -> Option<Self> {
        let (catalog, index) = catalogs.iter().find_map(|catalog| Some((*catalog, catalog.index(id)?)))?;
        let value = |name: &&str| {
            let inner = |inner: &str| argument(&format!("{name}-{inner}"));
            let nested = inner(NESTED_ID).and_then(|id| Self::from_flat(catalogs, id, &inner));
            nested.or_else(|| argument(name).map(Self::verbatim))
        };
        let arguments = catalog.signatures[index].1.iter().map(value).collect::<Option<_>>()?;
        Some(Self::new(catalog, index, arguments))
    }
}

impl From<Text> for Message {
    fn from(text: Text) -> Self {
        Self(Content::Entry(text, Vec::new()))
    }
}

impl From<&Self> for Message {
    fn from(message: &Self) -> Self {
        message.clone()
    }
}

impl fmt::Debug for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(&self.english(), f)
    }
}

/// A value for an argument: another message, which is rendered in the same language, or anything that implements `Display`.
pub trait Argument {
    /// The value as a message.
    fn into_message(self) -> Message;
}

impl<T: Display> Argument for T {
    fn into_message(self) -> Message {
        Message::verbatim(self.to_string())
    }
}

impl Argument for Message {
    fn into_message(self) -> Message {
        self
    }
}

impl Argument for &Message {
    fn into_message(self) -> Message {
        self.clone()
    }
}

impl Argument for Text {
    fn into_message(self) -> Message {
        self.into()
    }
}
