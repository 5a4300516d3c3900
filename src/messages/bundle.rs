//! Formats messages with `fluent-bundle`. Also implements the custom Fluent function `LOOKUP`. If an argument of a message
//! contains names of fields or enum values, the message can call `LOOKUP` to translate those names.

use fluent_bundle::concurrent::FluentBundle;
use fluent_bundle::{FluentArgs, FluentResource, FluentValue};

/// The parsed files of one catalog in one language.
pub(crate) struct Bundle(FluentBundle<FluentResource>);

impl Bundle {
    /// Parses the files. Invalid entries are left out; the test of each catalog reports them. `lookup` renders a message of the API
    /// catalog for `LOOKUP`.
    pub fn new(
        locale: &str,
        sources: &[&str],
        lookup: impl Fn(&str) -> Option<String> + Send + Sync + 'static,
    ) -> Self {
        let mut bundle = FluentBundle::new_concurrent(locale.parse().into_iter().collect());
        // Both languages are written left to right, and terminals show the isolation marks.
        bundle.set_use_isolating(false);
        for source in sources {
            let resource = FluentResource::try_new((*source).to_owned()).unwrap_or_else(|(valid, _)| valid);
            bundle.add_resource_overriding(resource);
        }
        let added = bundle.add_function("LOOKUP", move |values, options| match values {
            [FluentValue::String(names)] => look_up(names, options, &lookup).into(),
            [other] => other.clone(),
            _ => FluentValue::Error,
        });
        debug_assert!(added.is_ok(), "no message has the id LOOKUP");
        Self(bundle)
    }

    /// The text of a message; `None` if the bundle lacks it or something that it refers to.
    pub fn format(&self, id: &str, names: &[&str], values: &[String]) -> Option<String> {
        let pattern = self.0.get_message(id)?.value()?;
        let arguments: FluentArgs<'_> =
            names.iter().zip(values).map(|(name, text)| (*name, value(text))).collect();
        let mut errors = Vec::new();
        let text = self.0.format_pattern(pattern, Some(&arguments), &mut errors).into_owned();
        errors.is_empty().then_some(text)
    }
}

/// An argument for Fluent. Plain integers become numbers, so that a message can select a plural form; `007` remains a string.
fn value(text: &str) -> FluentValue<'_> {
    match text.parse::<u32>() {
        Ok(number) if number.to_string() == text => number.into(),
        _ => text.into(),
    }
}

fn look_up(names: &str, options: &FluentArgs<'_>, lookup: impl Fn(&str) -> Option<String>) -> String {
    let option = |name, default| match options.get(name) {
        Some(FluentValue::String(value)) => value.as_ref(),
        _ => default,
    };
    let prefix = option("prefix", "word-");
    let text = |name: &str| lookup(&id_of(prefix, name)).unwrap_or_else(|| name.to_owned());
    names.split(',').map(str::trim).map(text).collect::<Vec<_>>().join(option("separator", ", "))
}

/// The id of the message for a name: `word-birth_date` for the prefix `word-` and the name `BIRTH_DATE` or `birth date`.
pub(crate) fn id_of(prefix: &str, name: &str) -> String {
    [prefix, &name.to_lowercase().replace(' ', "_")].concat()
}
