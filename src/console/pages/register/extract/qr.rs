//! Draws a QR code.

use std::fmt::Write as _;

use maud::{Markup, html};
use qrcodegen::{QrCode, QrCodeEcc};

/// The width of the blank border that scanners need, in modules.
const QUIET_ZONE: i32 = 4;

/// Draws a code in black on white, whatever the color scheme. Returns `None` if the text is too long.
pub fn svg(text: &str, label: &str) -> Option<Markup> {
    let code = QrCode::encode_text(text, QrCodeEcc::Low).ok()?;
    let (size, mut path) = (code.size(), String::new());
    for y in 0..size {
        // Modules outside the code are light.
        for x in (0..size).filter(|x| code.get_module(*x, y) && !code.get_module(x - 1, y)) {
            let run = (x..size).take_while(|x| code.get_module(*x, y)).count();
            // Writing to a string cannot fail.
            let _ = write!(path, "M{} {}h{run}v1h-{run}z", x + QUIET_ZONE, y + QUIET_ZONE);
        }
    }
    let side = size + 2 * QUIET_ZONE;
    Some(html! {
        svg data-code=(text) viewBox={ "0 0 " (side) " " (side) } role="img" aria-label=(label) shape-rendering="crispEdges" {
            rect width=(side) height=(side) fill="#fff" {}
            path d=(path) fill="#000" {}
        }
    })
}
