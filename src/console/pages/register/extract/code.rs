//! Packs all receipts of an extract into the text of one QR code, and unpacks them byte for byte.
//!
//! A receipt is `HEADER.PAYLOAD.SIGNATURE~DISCLOSURE~..~` in base64url, and its payload lists the hash of each disclosure. Packing
//! decodes the JSON parts, replaces those hashes by the numbers of their disclosures, and deflates the result. The text is [`PREFIX`]
//! and five digits for every two bytes. A scanner types it like a keyboard, and digits survive any layout and any Vietnamese input
//! method. They are also the densest mode of a QR code.

use std::io::{Read as _, Write as _};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD as BASE64;
use dancu_sha256::Sha256;
use flate2::Compression;
use flate2::read::DeflateDecoder;
use flate2::write::DeflateEncoder;

/// Identifies this format.
const PREFIX: &str = "06001";
/// The most digits that a QR code holds.
const MAX_DIGITS: usize = 7089;
/// The most bytes that a code may unpack to. A genuine one has a few thousand.
const MAX_BYTES: u64 = 32 << 10;
/// Separates receipts. Like the next two, it cannot occur in JSON.
const NEXT_RECEIPT: char = '\u{1e}';
/// Separates the parts of a receipt.
const NEXT_PART: char = '\u{1f}';
/// Encloses the number of a disclosure in a payload.
const HASH: char = '\u{1}';

/// The hash of an encoded disclosure, and what stands for it.
fn hash_and_mark((number, disclosure): (usize, &str)) -> (String, String) {
    (BASE64.encode(Sha256::new().chain_update(disclosure).finalize()), format!("{HASH}{number}{HASH}"))
}

fn decoded(part: &str) -> Option<String> {
    String::from_utf8(BASE64.decode(part).ok()?).ok()
}

/// The disclosures of a receipt, in their encoded form.
fn disclosures(receipt: &str) -> impl Iterator<Item = &str> {
    receipt.split_terminator('~').skip(1)
}

/// The names and values that a receipt discloses. They prove nothing until a node has verified the receipt.
pub fn values(receipt: &str) -> serde_json::Map<String, serde_json::Value> {
    let value = |disclosure| {
        let (_salt, name, value): (String, String, _) = serde_json::from_str(&decoded(disclosure)?).ok()?;
        Some((name, value))
    };
    disclosures(receipt).filter_map(value).collect()
}

/// The text of the code; `None` if the receipts do not fit into one.
pub fn pack<'a>(receipts: impl IntoIterator<Item = &'a str>) -> Option<String> {
    let mut plain = String::new();
    for receipt in receipts {
        let mut jws = receipt.split('~').next()?.split('.');
        let (header, payload, signature) = (decoded(jws.next()?)?, decoded(jws.next()?)?, jws.next()?);
        let marks = disclosures(receipt).enumerate().map(hash_and_mark);
        let payload = marks.fold(payload, |payload, (hash, mark)| payload.replace(&hash, &mark));
        let parts = [header, payload, signature.to_owned()]
            .map(Some)
            .into_iter()
            .chain(disclosures(receipt).map(decoded));
        plain += &parts.collect::<Option<Vec<_>>>()?.join(&NEXT_PART.to_string());
        plain.push(NEXT_RECEIPT);
    }
    let mut deflater = DeflateEncoder::new(Vec::new(), Compression::best());
    deflater.write_all(plain.as_bytes()).ok()?;
    let bytes = deflater.finish().ok()?;
    // A deflate stream marks its own end, so a last odd byte can be padded.
    let digits = bytes
        .chunks(2)
        .map(|pair| format!("{:05}", u16::from_be_bytes([pair[0], *pair.get(1).unwrap_or(&0)])));
    Some(PREFIX.to_owned() + &digits.collect::<String>())
        .filter(|text| text.len() <= MAX_DIGITS && plain.len() as u64 <= MAX_BYTES)
}

/// The receipts in a scanned text; `None` if it is not a complete code.
pub fn unpack(text: &str) -> Option<Vec<String>> {
    let text: String = text.split_whitespace().collect();
    let digits = text.strip_prefix(PREFIX).filter(|_| text.len() <= MAX_DIGITS)?;
    let pair = |group: &[u8]| Some(str::from_utf8(group).ok()?.parse::<u16>().ok()?.to_be_bytes());
    let bytes = digits.as_bytes().chunks(5).map(pair).collect::<Option<Vec<_>>>()?.concat();
    let mut plain = String::new();
    DeflateDecoder::new(&bytes[..]).take(MAX_BYTES).read_to_string(&mut plain).ok()?;
    let receipt = |packed: &str| {
        let mut parts = packed.split(NEXT_PART);
        let (header, payload, signature) = (parts.next()?, parts.next()?.to_owned(), parts.next()?);
        let disclosures: Vec<String> = parts.map(|part| BASE64.encode(part)).collect();
        let marks = disclosures.iter().map(String::as_str).enumerate().map(hash_and_mark);
        let payload = marks.fold(payload, |payload, (hash, mark)| payload.replacen(&mark, &hash, 1));
        let jws = format!("{}.{}.{signature}", BASE64.encode(header), BASE64.encode(payload));
        Some(std::iter::once(jws).chain(disclosures).map(|part| part + "~").collect())
    };
    plain.strip_suffix(NEXT_RECEIPT)?.split(NEXT_RECEIPT).map(receipt).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn receipt(name: &str) -> String {
        let disclosure = BASE64.encode(format!(r#"["salt","birth_name","{name}"]"#));
        let payload = format!(r#"{{"_sd":["{}","withheld"]}}"#, hash_and_mark((0, &disclosure)).0);
        format!("{}.{}.c2ln~{disclosure}~", BASE64.encode("{}"), BASE64.encode(payload))
    }

    #[test]
    fn receipts_survive_a_scanner_byte_for_byte() {
        for length in 0..8 {
            let receipts = [receipt("Nguyễn Thị Hoa"), receipt(&"Đ".repeat(length))];
            let code = pack(receipts.iter().map(String::as_str)).unwrap();
            assert!(code.bytes().all(|byte| byte.is_ascii_digit()));
            assert_eq!(unpack(&format!(" {}\n{}\r\n", &code[..9], &code[9..])).unwrap(), receipts);
        }
        assert_eq!(values(&receipt("Hoa"))["birth_name"], "Hoa");
    }

    #[test]
    fn incomplete_scan_is_no_code() {
        let receipts = [receipt("Nguyễn Thị Hoa"), receipt("Trần Văn Minh")];
        let code = pack(receipts.iter().map(String::as_str)).unwrap();
        // The last group may hold only the end of the stream.
        for end in 0..code.len() - 10 {
            assert_eq!(unpack(&code[..end]), None, "{end}");
        }
        assert_eq!(unpack("06001đđđđđ"), None);
    }
}
