//! What the register assumes of the law: each line with its source, and the day from which that source holds.
//!
//! | assumption | source | since |
//! |---|---|---|
//! | a man marries from [20](MAN_MARRIES), a woman from [18](WOMAN_MARRIES) years; a man and a woman marry; one spouse at a time | law 52/2014/QH13 article 8 | 1 January 2015 |
//! | a marriage ends with the death of a spouse | law 52/2014/QH13 article 65 | 1 January 2015 |
//! | the husband is the father of a child that is born during the marriage | law 52/2014/QH13 article 88 | 1 January 2015 |
//! | the later marriage stands when somebody returns who was declared dead | law 52/2014/QH13 article 67 | 1 January 2015 |
//! | an adopted child is [under 16](ADOPTED_UNDER), [under 18](ADOPTED_BY_KIN_UNDER) if a step-parent, uncle or aunt adopts it | law 52/2010/QH12 article 8 | 1 January 2011 |
//! | an adopter is at least [20 years](ADOPTER_OLDER_BY) older, except these relatives | law 52/2010/QH12 article 14 | 1 January 2011 |
//! | the parents' common ethnicity is the child's | law 91/2015/QH13 article 29 | 1 January 2017 |
//! | the members of a household live at one lawful residence, and one of them is its head | law 68/2020/QH14 article 10 | 1 July 2021 |
//! | a temporary residence lasts at most [two years](TEMPORARY_YEARS), and may be extended again and again | law 68/2020/QH14 article 27 | 1 July 2021 |
//! | 34 provinces and no districts; the units of before are [abolished](MERGER) | decision 19/2025/QD-TTg | 1 July 2025 |
//! | the record, and the personal id of 12 digits | law 26/2023/QH15 articles 9 and 12 | 1 July 2024 |
//! | a corrected gender or birth year means a new personal id | decree 70/2024/ND-CP article 11 | 1 July 2024 |
//! | an electronic identity account of level 2 from six years of age, with a card in force | decree 69/2024/ND-CP article 7 | 1 July 2024 |
//!
//! Where the law has exceptions that a record does not show, the rule is a doubt, which an officer confirms (`command`).
//!
//! # Not checked
//!
//! Known from the press alone: law 118/2025/QH15 on residence and identification (since 1 July 2026), decree 58/2026/ND-CP on
//! earlier numbers (since 15 March 2026), and the civil status law that comes into force on 1 March 2027. Whoever has their texts
//! holds this table against them.

use dancu_proto::registry::PartialDate;

/// The least age of a man who marries, in years.
pub const MAN_MARRIES: u32 = 20;
/// The least age of a woman who marries. The lower age also applies to people recorded as neither.
pub const WOMAN_MARRIES: u32 = 18;
/// A child is adopted before this age, in years.
pub const ADOPTED_UNDER: u32 = 16;
/// The same for a step-parent, an uncle or an aunt as the adopter.
pub const ADOPTED_BY_KIN_UNDER: u32 = 18;
/// The years between an adopter and the child.
pub const ADOPTER_OLDER_BY: u32 = 20;
/// The most years of a temporary residence, and of each extension.
pub const TEMPORARY_YEARS: u32 = 2;
/// The first day of the units in edition V34.
pub const MERGER: PartialDate = PartialDate { year: 2025, month: 7, day: 1 };
