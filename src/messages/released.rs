//! The English wording that the API's messages had in the releases before message ids were introduced. This wording is in
//! `released.ftl`, which must never change. It is needed for two conversions:
//!
//! * From a message to the old wording ([`Message::released`]). In cluster versions 0 and 1, every node evaluates each command in
//!   the Raft log itself, and stores the text of any rejection in its database. The nodes' databases must be identical. A node
//!   that replays such a log must therefore produce exactly the same text as the release that wrote the log.
//! * From the old wording to a message ([`Message::recognize`]). The rejections that earlier releases stored or sent have only
//!   their English text, so the id and the arguments are recovered by pattern matching.

use std::cmp::Reverse;
use std::sync::LazyLock;

use fluent_syntax::ast::{Entry, Expression, InlineExpression, PatternElement};
use fluent_syntax::parser;
use fluent_syntax::unicode::unescape_unicode_to_string;

use crate::bundle::Bundle;
use crate::message::Content;
use crate::{Message, api};

pub(crate) const SOURCE: &str = include_str!("released.ftl");

/// A template with arguments needs this many literal bytes. A shorter one would match unrelated strings.
const MIN_LITERAL_BYTES: usize = 7;

/// The argument with this name is a message itself. All other arguments may be user input, and are never translated.
const NESTED: &str = "cause";

static BUNDLE: LazyLock<Bundle> =
    LazyLock::new(|| Bundle::new("en", &[SOURCE], |id| BUNDLE.format(id, &[], &[])));

/// The templates in the order in which they are tried: those without arguments, then the most specific ones.
static TEMPLATES: LazyLock<Vec<Template>> = LazyLock::new(|| {
    let resource = parser::parse_runtime(SOURCE).unwrap_or_else(|(valid, _)| valid);
    let mut templates: Vec<Template> = resource.body.iter().filter_map(Template::parse).collect();
    templates.retain(|template| template.rest.is_empty() || template.literal_bytes() >= MIN_LITERAL_BYTES);
    templates.sort_by_key(|template| (!template.rest.is_empty(), Reverse(template.literal_bytes())));
    templates
});

impl Message {
    /// The English text as earlier releases worded it; the current text for a message that they did not have.
    pub fn released(&self) -> String {
        let Content::Entry(text, arguments) = &self.0 else { return self.english() };
        let (id, names) = text.catalog.signatures[text.index];
        let values: Vec<String> = arguments.iter().map(Self::released).collect();
        BUNDLE.format(id, names, &values).unwrap_or_else(|| self.english())
    }

    /// The message that an earlier release worded as `text`; `text` verbatim if there is none.
    pub fn recognize(text: &str) -> Self {
        TEMPLATES.iter().find_map(|template| template.matched(text)).unwrap_or_else(|| Self::verbatim(text))
    }
}

/// A released message that consists of literal text and arguments only.
struct Template {
    id: &'static str,
    /// The text before the first argument.
    start: String,
    /// The name of each argument, and the text that follows it.
    rest: Vec<(&'static str, String)>,
}

impl Template {
    fn parse(entry: &Entry<&'static str>) -> Option<Self> {
        use InlineExpression::{StringLiteral, VariableReference};
        let Entry::Message(message) = entry else { return None };
        let mut template = Self { id: message.id.name, start: String::new(), rest: Vec::new() };
        for element in &message.value.as_ref()?.elements {
            let literal = template.rest.last_mut().map_or(&mut template.start, |(_, literal)| literal);
            match element {
                PatternElement::TextElement { value } => literal.push_str(value),
                PatternElement::Placeable { expression } => match expression {
                    Expression::Inline(StringLiteral { value }) => {
                        literal.push_str(&unescape_unicode_to_string(value));
                    }
                    Expression::Inline(VariableReference { id }) => {
                        template.rest.push((id.name, String::new()));
                    }
                    _ => return None,
                },
            }
        }
        Some(template)
    }

    fn literal_bytes(&self) -> usize {
        self.start.len() + self.rest.iter().map(|(_, literal)| literal.len()).sum::<usize>()
    }

    fn matched(&self, text: &str) -> Option<Message> {
        let mut unread = text.strip_prefix(&self.start)?;
        let mut values = Vec::new();
        for (position, (name, literal)) in self.rest.iter().enumerate() {
            let is_last = position + 1 == self.rest.len();
            let (value, after) =
                if is_last { (unread.strip_suffix(literal)?, "") } else { unread.split_once(literal)? };
            values.push((*name, value));
            unread = after;
        }
        let index = api::CATALOG.index(self.id).filter(|_| unread.is_empty())?;
        let argument = |wanted: &&str| {
            let (name, value) = values.iter().find(|(name, _)| name == wanted)?;
            Some(if *name == NESTED { Message::recognize(value) } else { Message::verbatim(*value) })
        };
        let arguments = api::CATALOG.signatures[index].1.iter().map(argument).collect::<Option<_>>()?;
        Some(Message::new(&api::CATALOG, index, arguments))
    }
}
