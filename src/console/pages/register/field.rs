//! Renders one form field with its label, help text and validation error.

use dancu_forms::{Field, Input, Mistake};
use dancu_ui::language::tr;
use dancu_ui::words;
use maud::{Markup, html};

use crate::m;

/// Defines a field that belongs to the console and has no matching command-line option.
pub fn own(name: &str, label: &str, help: &str, input: Input) -> Field {
    let [name, label, help] = [name, label, help].map(str::to_owned);
    Field { name, label, help, required: false, repeated: false, input }
}

/// Renders a field with its submitted value. `row` is its index among the fields with the same name.
pub fn shown(field: &Field, row: usize, value: &str, mistakes: &[Mistake]) -> Markup {
    let id = format!("{}-{row}", field.name);
    let mistake = mistakes.iter().find(|mistake| mistake.field == field.name && mistake.row == row);
    let about = mistake.map(|_| format!("{id}-mistake"));
    let input = input(field, &id, value, about.as_deref());
    html! {
        div.field {
            @if field.input == Input::Flag {
                label.choice for=(id) { (input) " " (field.label) }
            } @else {
                label for=(id) {
                    (field.label)
                    @if field.required { " " span.bad title=(tr(m::EVENT_FIELD_REQUIRED)) { "*" } }
                    @if !field.help.is_empty() { span.quiet.small { (field.help) } }
                }
                (input)
            }
            @if let Some(mistake) = mistake { p.mistake id=[about.as_deref()] { (mistake.text) } }
        }
    }
}

fn input(field: &Field, id: &str, value: &str, mistake: Option<&str>) -> Markup {
    let invalid = mistake.map(|_| "true");
    let needed = field.required.then_some("true");
    html! {
        @match &field.input {
            Input::Flag => {
                input #(id) type="checkbox" name=(field.name) value="true" checked[!value.is_empty()];
            }
            Input::Choice(words) => {
                select #(id) name=(field.name) aria-required=[needed] aria-invalid=[invalid] aria-describedby=[mistake] {
                    @for (place, word) in words.iter().enumerate() {
                        @let is_chosen = if value.is_empty() { place == 0 } else { word == value };
                        option value=(word) selected[is_chosen] {
                            @if word.is_empty() { "–" } @else { (words::name(word)) }
                        }
                    }
                }
            }
            other => {
                input #(id) type="text" name=(field.name) value=(value) autocomplete="off" spellcheck="false"
                    placeholder=[(*other == Input::Date).then_some("31/01/2026")]
                    aria-required=[needed] aria-invalid=[invalid] aria-describedby=[mistake];
            }
        }
    }
}
