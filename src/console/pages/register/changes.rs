//! Shows what a write would change: for each record, the fields with their old and new values.

use dancu_proto::registry::RecordChange;
use dancu_ui::language::tr;
use dancu_ui::requests::{CHANGE_COLUMNS, changed_fields, changed_person};
use maud::{Markup, html};

use crate::m;
use crate::pages::{captioned, headings};

/// Renders a preview. It is empty if the registry gave none.
pub fn render(changes: &[RecordChange]) -> Markup {
    html! {
        @if !changes.is_empty() {
            section.changes {
                h2 { (tr(m::CHANGES_TITLE)) }
                @for change in changes {
                    (captioned(&changed_person(change), "worded stacked", headings("", &CHANGE_COLUMNS), html! {
                        @for [field, before, after] in changed_fields(change, changes) { tr {
                            th scope="row" { (field) }
                            td.quiet data-name=(tr(CHANGE_COLUMNS[1])) { (before) }
                            td data-name=(tr(CHANGE_COLUMNS[2])) { strong { (after) } }
                        } }
                    }))
                }
                p.quiet.small { (tr(m::CHANGES_SCOPE)) }
            }
        }
    }
}
