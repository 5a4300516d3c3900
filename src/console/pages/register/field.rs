//! Renders form fields and their errors, after the patterns of the GOV.UK Design System. The label, the hint and the error precede
//! the input, and a summary at the top of the page links to every error.

use dancu_forms::{Field, Input, Mistake};
use dancu_ui::language::tr;
use dancu_ui::words;
use maud::{Markup, html};

use super::context::Context;
use crate::m;

/// Defines a field that belongs to the console and has no matching command-line option.
pub fn own(name: &str, label: &str, help: &str, input: Input) -> Field {
    let [name, label, help] = [name, label, help].map(str::to_owned);
    Field { name, label, help, required: false, repeated: false, input }
}

/// The id of a field's input. `row` is its index among the fields with the same name.
pub fn id(name: &str, row: usize) -> String {
    format!("{name}-{row}")
}

/// Renders a field with its submitted value.
pub fn shown(field: &Field, row: usize, value: &str, mistakes: &[Mistake]) -> Markup {
    followed_by(field, row, value, mistakes, html! {})
}

/// Like [`shown`], with more content below the input.
pub fn followed_by(field: &Field, row: usize, value: &str, mistakes: &[Mistake], below: Markup) -> Markup {
    let id = id(&field.name, row);
    let mistake = mistakes.iter().find(|mistake| mistake.field == field.name && mistake.row == row);
    let is_plain_date = field.input == Input::Date && field.help.is_empty();
    let hint = if is_plain_date { tr(m::FIELD_DATE_HINT) } else { &field.help };
    let notes = [(!hint.is_empty()).then(|| format!("{id}-hint")), mistake.map(|_| format!("{id}-mistake"))];
    let described_by = notes.iter().flatten().cloned().collect::<Vec<_>>().join(" ");
    let input = input(field, &id, value, &described_by, mistake.is_some());
    let notes = html! {
        @if !hint.is_empty() { p.hint id=[&notes[0]] { (hint) } }
        @if let Some(mistake) = mistake { p.mistake id=[&notes[1]] { (mistake.text) } }
    };
    html! {
        div.field.invalid[mistake.is_some()] {
            @if field.input == Input::Flag {
                (notes)
                label.choice for=(id) { (input) " " (field.label) }
            } @else if let Some(words) = few_choices(field) {
                fieldset.plain.radios aria-describedby=[Some(&described_by).filter(|ids| !ids.is_empty())] {
                    legend { (field.label) }
                    (notes)
                    @for (place, word) in words.iter().filter(|word| !word.is_empty()).enumerate() {
                        @let is_chosen = word == if value.is_empty() { &words[0] } else { value };
                        label.choice {
                            input id=[(place == 0).then_some(&id)] type="radio" name=(field.name) value=(word) checked[is_chosen];
                            (words::name(word))
                        }
                    }
                }
            } @else {
                label for=(id) {
                    (field.label)
                    @if field.required { " " span.needed { "(" (tr(m::EVENT_FIELD_REQUIRED)) ")" } }
                }
                (notes) (input)
            }
            (below)
        }
    }
}

/// The choices of a field that is shown as radio buttons, which a user cannot clear again.
fn few_choices(field: &Field) -> Option<&[String]> {
    let Input::Choice(words) = &field.input else { return None };
    (!field.repeated && words.len() <= 5 && (field.required || !words.contains(&String::new())))
        .then_some(words)
}

fn input(field: &Field, id: &str, value: &str, described_by: &str, is_invalid: bool) -> Markup {
    let (invalid, needed) = (is_invalid.then_some("true"), field.required.then_some("true"));
    let notes = Some(described_by).filter(|ids| !ids.is_empty());
    html! {
        @match &field.input {
            Input::Flag => {
                input #(id) type="checkbox" name=(field.name) value="true" checked[!value.is_empty()] aria-describedby=[notes];
            }
            Input::Choice(words) => {
                select #(id) name=(field.name) aria-required=[needed] aria-invalid=[invalid] aria-describedby=[notes] {
                    @for (place, word) in words.iter().enumerate() {
                        @let is_chosen = if value.is_empty() { place == 0 } else { word == value };
                        option value=(word) selected[is_chosen] {
                            @if word.is_empty() { "–" } @else { (words::name(word)) }
                        }
                    }
                }
            }
            other => {
                input.date[*other == Input::Date] #(id) type="text" name=(field.name) value=(value) autocomplete="off"
                    spellcheck="false" aria-required=[needed] aria-invalid=[invalid] aria-describedby=[notes];
            }
        }
    }
}

/// Renders the error summary, which takes the focus. Errors are listed in the order of `fields`, followed by the context's fields.
pub fn summary<'a>(mistakes: &[Mistake], fields: impl IntoIterator<Item = &'a Field>) -> Markup {
    let fields: Vec<Field> = fields.into_iter().cloned().chain(Context::form_fields()).collect();
    let place = |mistake: &Mistake| fields.iter().position(|field| field.name == mistake.field);
    let mut mistakes: Vec<_> = mistakes.iter().map(|mistake| (place(mistake), mistake)).collect();
    mistakes.sort_by_key(|(place, mistake)| (*place, mistake.row));
    html! {
        @if !mistakes.is_empty() {
            div.finding.bad.summary role="alert" aria-labelledby="problems" tabindex="-1" autofocus {
                h2 #problems { (tr(m::FIELD_SUMMARY)) }
                ul {
                    @for (place, mistake) in mistakes {
                        li.sentence {
                            @if let Some(field) = place.map(|place| &fields[place]) {
                                a href={ "#" (id(&field.name, mistake.row)) } {
                                    (field.label) @if field.repeated { " " (mistake.row + 1) } ": " (mistake.text)
                                }
                            } @else { (mistake.text) }
                        }
                    }
                }
            }
        }
    }
}
