//! Splits a JSON file into objects. The file may have one object per line, objects that span several lines, or an array of
//! objects.
//!
//! An unclosed object would swallow the rest of the file. In that case, only the object's first line is rejected, and parsing
//! restarts at the next line.

use dancu_ui::Failure;

use super::csv::too_long;
use super::lines::{Line, Lines, MAX_LINE, Numbered};

/// The next object; `None` at the end. Blank lines, and the brackets and commas of a list, are skipped. The lines come
/// in [pieces](Lines::in_pieces), because a list may be one line of any length.
///
/// # Errors
/// When the input cannot be read.
pub fn next(lines: &mut Lines) -> Result<Option<Numbered<Vec<u8>>>, Failure> {
    let (mut blank, mut of) = (0, 0);
    loop {
        let Some(first) = lines.next()? else { return Ok(None) };
        let begin = first.text.iter().position(|byte| !is_between(*byte)).unwrap_or(first.text.len());
        let spaces = first.text[..begin].iter().rev().take_while(|byte| byte.is_ascii_whitespace()).count();
        blank = if first.number == of && spaces == begin { blank + spaces } else { spaces };
        of = first.number;
        if blank > MAX_LINE {
            rest_of_line(lines, first.text)?;
            return Ok(Some((of, Err(too_long()))));
        }
        if begin < first.text.len() {
            let mut text = first.text;
            text.drain(..begin);
            return object(lines, first.number, text).map(Some);
        }
    }
}

/// The object that begins here, or the rejection of its line.
fn object(lines: &mut Lines, number: u64, mut begun: Vec<u8>) -> Result<Numbered<Vec<u8>>, Failure> {
    if is_one_object(begun.trim_ascii_end()) {
        begun.truncate(begun.trim_ascii_end().len());
        return Ok((number, Ok(begun)));
    }
    let mut nesting = Nesting::default();
    let mut end = nesting.end(&begun);
    let mut object = begun.clone();
    let mut rest: Vec<Line> = Vec::new();
    while end.is_none() && nesting.depth > 0 && object.len() <= MAX_LINE {
        let Some(line) = lines.next()? else { break };
        // Another object begins although this one cannot contain an object here.
        let another = line.number > number && line.text.starts_with(b"{") && !nesting.takes_value;
        let before = object.len();
        object.extend_from_slice(&line.text);
        rest.push(line);
        if another {
            break;
        }
        end = nesting.end(&object[before..]).map(|end| before + end);
    }
    let Some(end) = end else {
        // The JSON parser will report the error, with the first line.
        lines.put_back(rest);
        let line = rest_of_line(lines, begun)?;
        return Ok((number, if line.len() > MAX_LINE { Err(too_long()) } else { Ok(line) }));
    };
    let behind = object.split_off(end);
    if !behind.iter().all(u8::is_ascii_whitespace) {
        let number = rest.last().map_or(number, |line| line.number);
        lines.put_back(vec![Line { number, text: behind }]);
    }
    Ok((number, Ok(object)))
}

/// Recognizes the usual line: one object without escapes. Unlike [`Nesting::end`], the loop has no branches to mispredict.
fn is_one_object(line: &[u8]) -> bool {
    let Some((b'}', inside)) = line.split_last() else { return false };
    let (mut depth, mut lowest, mut in_text) = (0, 1, false);
    for &byte in inside {
        in_text ^= byte == b'"';
        // Square brackets differ from braces only in this bit.
        let brace = byte | 0x20;
        depth += i32::from(!in_text) * (i32::from(brace == b'{') - i32::from(brace == b'}'));
        lowest = lowest.min(depth);
    }
    (depth, lowest, in_text) == (1, 1, false) && !inside.contains(&b'\\')
}

/// The rest of the line to which a piece belongs, cut off one piece after `MAX_LINE`.
fn rest_of_line(lines: &mut Lines, mut text: Vec<u8>) -> Result<Vec<u8>, Failure> {
    let mut ended = text.ends_with(b"\n");
    while !ended {
        let Some(piece) = lines.next()? else { break };
        ended = piece.text.ends_with(b"\n");
        if text.len() <= MAX_LINE {
            text.extend(piece.text);
        }
    }
    Ok(text)
}

/// Whether a byte may separate the objects of a list.
fn is_between(byte: u8) -> bool {
    byte.is_ascii_whitespace() || matches!(byte, b'[' | b',' | b']')
}

/// The state of a scan for the end of an object.
#[derive(Default)]
struct Nesting {
    depth: usize,
    in_text: bool,
    escaped: bool,
    /// Whether an object may follow: after a colon, a comma or a bracket.
    takes_value: bool,
}

impl Nesting {
    /// Processes these bytes, and returns the position at which the object ends within them.
    fn end(&mut self, bytes: &[u8]) -> Option<usize> {
        let mut place = 0;
        while let Some(&byte) = bytes.get(place) {
            place += 1;
            if self.in_text {
                if !std::mem::take(&mut self.escaped) {
                    // Strings are short, so a byte loop is faster than a vectorized search.
                    let mark = bytes[place - 1..].iter().position(|byte| matches!(byte, b'"' | b'\\'))?;
                    place += mark;
                    self.escaped = bytes[place - 1] == b'\\';
                    self.in_text = self.escaped;
                }
                continue;
            }
            match byte {
                b'"' => self.in_text = true,
                b'{' | b'[' => self.depth += 1,
                b'}' | b']' => self.depth = self.depth.saturating_sub(1),
                _ => {}
            }
            if !byte.is_ascii_whitespace() {
                self.takes_value = matches!(byte, b':' | b',' | b'[');
            }
            if self.depth == 0 {
                // Text that does not begin with a bracket is one value, up to its end.
                return if matches!(byte, b'}' | b']') { Some(place) } else { None };
            }
        }
        None
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn objects(text: &str) -> Vec<(u64, String)> {
        let mut lines = Lines::of(text.into()).in_pieces();
        std::iter::from_fn(|| next(&mut lines).unwrap())
            .map(|(line, text)| {
                (line, text.map_or_else(|why| why.detail, |text| String::from_utf8(text).unwrap()))
            })
            .map(|(line, text)| (line, text.split_whitespace().collect()))
            .collect()
    }

    #[test]
    fn shortcut_accepts_exactly_the_objects_without_escapes() {
        const BYTES: &[u8] = b"{}[]\"\\a";
        for length in 1..=6 {
            for number in 0..BYTES.len().pow(length) {
                let line: Vec<_> =
                    (0..length).map(|at| BYTES[number / BYTES.len().pow(at) % BYTES.len()]).collect();
                let is_whole = Nesting::default().end(&line) == Some(line.len());
                let expected = is_whole && line.len() > 1 && line.ends_with(b"}") && !line.contains(&b'\\');
                assert_eq!(is_one_object(&line), expected, "{}", line.escape_ascii());
            }
        }
    }

    fn found(expected: &[(u64, &str)]) -> Vec<(u64, String)> {
        expected.iter().map(|(line, text)| (*line, (*text).to_owned())).collect()
    }

    #[test]
    fn objects_are_found_in_each_layout() {
        let expected = [r#"{"a":"}{\""}"#, r#"{"b":[{"c":1}]}"#];
        for (text, lines) in [
            ("{\"a\":\"}{\\\"\"}\n\n{\"b\":[{\"c\":1}]}\n", [1, 3]),
            ("[{\"a\":\"}{\\\"\"},{\"b\":[{\"c\":1}]}]", [1, 1]),
            ("[\n  {\"a\":\"}{\\\"\"},\n  {\"b\":[{\"c\":1}]}\n]\n", [2, 3]),
            ("{\n  \"a\":\"}{\\\"\"\n}\n{\n \"b\": [\n{\n\"c\":1}]\n}\n", [1, 4]),
            ("[\n{\n\"a\":\"}{\\\"\"\n},\n{\"b\":[{\"c\":1}]}]", [2, 5]),
        ] {
            let expected = lines.into_iter().zip(expected).collect::<Vec<_>>();
            assert_eq!(objects(text), found(&expected), "{text}");
        }
    }

    #[test]
    fn list_on_one_line_may_have_any_length_but_an_object_may_not() {
        let item = format!("{{\"a\":\"{}\"}}", "x".repeat(20_000));
        let found = objects(&format!("[{}]\n{{\"b\":2}}\n", vec![item.clone(); 50].join(",")));
        assert_eq!(found.len(), 51);
        assert!(found[..50].iter().all(|(line, text)| (*line, text) == (1, &item)) && found[50].0 == 2);
        for long in [
            " ".repeat(300_000) + "{}",
            "x".repeat(1 << 20),
            format!("{{\"a\":\"{}\"}}", "x".repeat(300_000)),
        ] {
            let found = objects(&format!("{long}\n{{\"b\":2}}\n"));
            assert!(found[0].0 == 1 && found[0].1.contains("longer"), "{:?}", found[0]);
            assert_eq!(found[1..], [(2, "{\"b\":2}".to_owned())]);
        }
    }

    #[test]
    fn unclosed_object_rejects_only_its_line() {
        assert_eq!(
            objects("{\"a\":1\n{\"b\":2}\n{\"c\":3}\n"),
            found(&[(1, "{\"a\":1"), (2, "{\"b\":2}"), (3, "{\"c\":3}")])
        );
        assert_eq!(objects("{\"a\":\n\"b\n{\"c\":3}")[0].0, 1);
        assert_eq!(objects("oops\n{\"c\":3}\n"), found(&[(1, "oops"), (2, "{\"c\":3}")]));
        let many = "x\n".repeat(200_000);
        assert_eq!(objects(&format!("{{\n{many}")).len(), 200_001);
    }
}
