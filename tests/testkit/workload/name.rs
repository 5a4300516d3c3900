//! Encodes the numbers that the workload writes as personal names, because a name field may contain only letters.

const DIGITS: [char; 10] = ['b', 'c', 'd', 'g', 'h', 'k', 'l', 'm', 'n', 't'];

/// The name for a number.
pub fn of(value: u64) -> String {
    value.to_string().bytes().map(|digit| DIGITS[usize::from(digit - b'0')]).collect()
}

/// The number for a name.
pub fn number(name: &str) -> Option<u64> {
    let digit = |letter| DIGITS.iter().position(|digit| *digit == letter);
    name.chars().try_fold(0, |value, letter| Some(value * 10 + digit(letter)? as u64))
}
