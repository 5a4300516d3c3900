//! Renders cluster problems that need an operator, each with commands to copy. Used by the overview and by a node's page.

use dancu_ui::cluster::{Advice, Place, Urgency};
use dancu_ui::language::{localize, tr};
use maud::{Markup, html};

use crate::m;

/// At most this many nodes are listed by name; the rest are only counted.
const MAX_NAMES: usize = 8;

/// Renders each problem in its own box.
pub fn findings(all: &[Advice]) -> Markup {
    html! {
        @for advice in all {
            section.finding.(class(advice.urgency)) {
                p {
                    @if !advice.nodes.is_empty() { strong { (names(&advice.nodes)) } ": " }
                    (with_code(&advice.text))
                }
                @if !advice.reason.is_empty() { p.quiet { (with_code(&advice.reason)) } }
                p.small { (place(advice)) }
                pre { (advice.commands) }
            }
        }
    }
}

fn class(urgency: Urgency) -> &'static str {
    match urgency {
        Urgency::Now => "bad",
        Urgency::Soon => "warning",
        Urgency::Later => "later",
    }
}

fn names(nodes: &[String]) -> String {
    let named = nodes[..nodes.len().min(MAX_NAMES)].join(", ");
    match nodes.len().saturating_sub(MAX_NAMES) {
        0 => named,
        more => localize(m::FindingsMoreNodes { names: named, count: more }),
    }
}

fn place(advice: &Advice) -> &'static str {
    match (advice.place, advice.nodes.len()) {
        (Place::Operator, _) => tr(m::FINDINGS_RUN_LOCALLY),
        (Place::Node, 0) => tr(m::FINDINGS_RUN_ON_CENTRAL_NODES),
        (Place::Node, 1) => tr(m::FINDINGS_RUN_ON_NODE),
        (Place::Node, _) => tr(m::FINDINGS_RUN_ON_EACH_NODE),
    }
}

/// Renders a string, turning the parts between backticks into `code` elements.
pub fn with_code(text: &str) -> Markup {
    html! {
        @for (place, part) in text.split('`').enumerate() {
            @if place % 2 == 0 { (part) } @else { code { (part) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_marked_and_text_is_escaped() {
        let text = with_code("see `dancu <x>` & more").into_string();
        assert_eq!(text, "see <code>dancu &lt;x&gt;</code> &amp; more");
    }

    #[test]
    fn long_lists_of_nodes_are_counted() {
        let nodes = |count: usize| (0..count).map(|id| id.to_string()).collect::<Vec<_>>();
        assert_eq!(names(&nodes(2)), "0, 1");
        assert_eq!(names(&nodes(37)), "0, 1, 2, 3, 4, 5, 6, 7 and 29 more");
    }
}
