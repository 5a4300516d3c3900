//! Reads the ids and argument names of the messages in Fluent files, and compares two catalogs.

use std::collections::{BTreeMap, BTreeSet};

use fluent_syntax::ast::{Entry, Expression, InlineExpression, Pattern, PatternElement};
use fluent_syntax::parser;

/// The sorted argument names of each message, by id.
pub type Signatures<'a> = BTreeMap<&'a str, Vec<&'a str>>;

/// The signatures of the messages in these files.
///
/// # Errors
/// A description of the first syntax error, duplicate id or message without a value.
pub fn signatures<'a>(sources: impl IntoIterator<Item = &'a str>) -> Result<Signatures<'a>, String> {
    let mut all = Signatures::new();
    for source in sources {
        let resource = parser::parse_runtime(source).map_err(|(_, errors)| {
            let describe = |error: &parser::ParserError| {
                let entry = error.slice.clone().and_then(|range| source.get(range));
                format!("{error} in: {}", entry.unwrap_or_default())
            };
            errors.iter().map(describe).collect::<String>()
        })?;
        for entry in resource.body {
            let Entry::Message(message) = entry else { continue };
            let id = message.id.name;
            let mut names = BTreeSet::new();
            visit_pattern(&message.value.ok_or_else(|| format!("{id} has no value"))?, &mut names);
            if all.insert(id, names.into_iter().collect()).is_some() {
                return Err(format!("{id} is defined twice"));
            }
        }
    }
    Ok(all)
}

/// Describes each message of `original` that `translation` lacks or has with other arguments, and each surplus message.
pub fn differences(original: &Signatures<'_>, translation: &Signatures<'_>) -> Vec<String> {
    let wrong = original.iter().filter_map(|(id, expected)| match translation.get(id) {
        None => Some(format!("{id} is missing")),
        Some(found) if found != expected => {
            Some(format!("{id} has the arguments {found:?}, not {expected:?}"))
        }
        Some(_) => None,
    });
    let surplus = translation.keys().filter(|id| !original.contains_key(*id));
    wrong.chain(surplus.map(|id| format!("{id} is not in the original"))).collect()
}

fn visit_pattern<'a>(pattern: &Pattern<&'a str>, names: &mut BTreeSet<&'a str>) {
    for element in &pattern.elements {
        if let PatternElement::Placeable { expression } = element {
            visit_expression(expression, names);
        }
    }
}

fn visit_expression<'a>(expression: &Expression<&'a str>, names: &mut BTreeSet<&'a str>) {
    match expression {
        Expression::Inline(inline) => visit_inline(inline, names),
        Expression::Select { selector, variants } => {
            visit_inline(selector, names);
            variants.iter().for_each(|variant| visit_pattern(&variant.value, names));
        }
    }
}

fn visit_inline<'a>(inline: &InlineExpression<&'a str>, names: &mut BTreeSet<&'a str>) {
    match inline {
        InlineExpression::VariableReference { id } => {
            names.insert(id.name);
        }
        InlineExpression::FunctionReference { arguments, .. } => {
            arguments.positional.iter().for_each(|argument| visit_inline(argument, names));
        }
        InlineExpression::Placeable { expression } => visit_expression(expression, names),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn arguments_are_found_in_functions_and_selectors() {
        let source =
            "plain = text\nall = { $z } { LOOKUP($b) } { $n ->\n [one] { $a }\n *[other] { $z }\n}\n";
        let expected = Signatures::from([("all", vec!["a", "b", "n", "z"]), ("plain", vec![])]);
        assert_eq!(signatures([source]), Ok(expected));
    }

    #[test]
    fn invalid_catalog_is_rejected() {
        assert_eq!(signatures(["a = 1\n", "a = 2\n"]), Err("a is defined twice".to_owned()));
        assert!(signatures(["a = fine\nb = { $\n"]).is_err_and(|error| error.contains("b = { $")));
    }

    #[test]
    fn missing_translation_and_missing_argument_are_found() {
        let original = signatures(["a = x\nb = { $n }\nc = { $n } { $m }\n"]).unwrap();
        let translation = signatures(["b = y\nc = { $m } { $n }\nd = z\n"]).unwrap();
        let expected = ["a is missing", r#"b has the arguments [], not ["n"]"#, "d is not in the original"];
        assert_eq!(differences(&original, &translation), expected);
        assert!(differences(&original, &original).is_empty());
    }
}
