//! The embedded data files. SOURCES.md states the source, license and reliability of each.

/// The 63 provinces before 1 July 2025 (3 digits, as in a personal id) and the province that each now belongs to: code,
/// name, current code, current name.
pub(super) const MERGER: &str = include_str!("merge34.csv");
/// The 3,321 communes since 1 July 2025: province, code, name; sorted by both codes.
pub(super) const COMMUNES34: &str = include_str!("communes34.csv");
/// Later changes to the names and kinds of these communes, oldest first: effective date, commune, name, resolution. Append a line
/// when a new change takes effect.
pub(super) const RENAMED34: &str = include_str!("renamed34.csv");
/// The 696 districts before 1 July 2025: province (2 digits), code, name, and, for a district without communes, the current
/// communes that overlap it; sorted by both codes.
pub(super) const DISTRICTS63: &str = include_str!("districts63.csv");
/// The 10,035 communes before 1 July 2025: district, code, name, and the current communes that overlap each one, separated by
/// spaces; sorted by district.
pub(super) const COMMUNES63: &str = include_str!("communes63.csv");
/// The range of CMND numbers of each of the 63 provinces: code, first, last.
pub(super) const CMND_RANGES: &str = include_str!("cmnd9_ranges.csv");
/// Family names with their relative frequency.
pub(super) const FAMILY_NAMES: &str = include_str!("family_names.csv");
/// Gender, and a middle and given name.
pub(super) const GIVEN_NAMES: &str = include_str!("given_names.csv");
/// The built-in procedures, in the JSON form of the protocol. The codes have the form of the national list of administrative
/// procedures.
pub(super) const PROCEDURES: &str = include_str!("procedures.json");

/// Parses a CSV file with a header row and `N` columns. Panics if a row is malformed: the files are compiled into the program,
/// so that is a bug, which a test catches.
pub(super) fn rows<const N: usize>(file: &'static str) -> Vec<[&'static str; N]> {
    let row = |line: &'static str| {
        let columns: Vec<_> = line.trim_end().split(',').collect();
        columns.try_into().expect("every row of a data file has the columns of its heading")
    };
    file.lines().skip(1).map(row).collect()
}
