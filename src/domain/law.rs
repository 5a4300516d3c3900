//! The legal rules that the registry assumes, each with its source and the date on which that source took effect.
//!
//! | assumption | source | in force since |
//! |---|---|---|
//! | A man may marry at [20](MAN_MARRIES) and a woman at [18](WOMAN_MARRIES). Marriage is between a man and a woman, and a person has one spouse at a time. | law 52/2014/QH13 article 8 | 1 January 2015 |
//! | A marriage ends when a spouse dies. | law 52/2014/QH13 article 65 | 1 January 2015 |
//! | The husband is the father of a child born during the marriage. | law 52/2014/QH13 article 88 | 1 January 2015 |
//! | If a person who was declared dead returns, the spouse's later marriage remains valid. | law 52/2014/QH13 article 67 | 1 January 2015 |
//! | An adopted child is [under 16](ADOPTED_UNDER), or [under 18](ADOPTED_BY_KIN_UNDER) if adopted by a step-parent, uncle or aunt. | law 52/2010/QH12 article 8 | 1 January 2011 |
//! | An adopter other than a step-parent, uncle or aunt is at least [20 years](ADOPTER_OLDER_BY) older than the child. | law 52/2010/QH12 article 14 | 1 January 2011 |
//! | If both parents have the same ethnicity, their child has that ethnicity. | law 91/2015/QH13 article 29 | 1 January 2017 |
//! | A child is Vietnamese by descent or by birth in Viet Nam, in the cases that `command::events::inheritance` lists. | law 24/2008/QH12 articles 15 to 17 | 1 July 2009 |
//! | A child [under 18](ADULT) resides with the parents. | law 68/2020/QH14 article 12 | 1 July 2021 |
//! | The members of a household live at one lawful residence, and one of them is its head. | law 68/2020/QH14 article 10 | 1 July 2021 |
//! | A person has one permanent and at most one temporary residence at a time. | law 68/2020/QH14 article 3 | 1 July 2021 |
//! | The registration of a permanent residence can be deleted, on one of nine grounds. | law 68/2020/QH14 article 24 | 1 July 2021 |
//! | A temporary residence lasts at most [two years](TEMPORARY_YEARS) and can be extended any number of times. | law 68/2020/QH14 article 27 | 1 July 2021 |
//! | There are 34 provinces and no districts. The earlier administrative units are [abolished](MERGER). | decision 19/2025/QD-TTg | 1 July 2025 |
//! | The law defines the contents of a record and the 12-digit personal id. | law 26/2023/QH15 articles 9 and 12 | 1 July 2024 |
//! | An identity card is renewed at [14, 25, 40 and 60](CARD_RENEWALS). One that was issued in the [two years](CARD_RENEWED_EARLY) before lasts until the next of these ages. | law 26/2023/QH15 article 21 | 1 July 2024 |
//! | Correcting the gender or birth year requires a new personal id. | decree 70/2024/ND-CP article 11 | 1 July 2024 |
//! | An electronic identity account has level 1 or 2. For level 2, the holder needs a valid card and must be at least six years old. | decree 69/2024/ND-CP article 7 | 1 July 2024 |
//!
//! Some of these rules have legal exceptions, and a record cannot show whether an exception applies. The registry rejects a write
//! that violates such a rule with a plausibility warning. An officer can then confirm that the write is correct, and the registry
//! accepts it (see `command::rules::doubt`).
//!
//! # Not checked
//!
//! The table has not been checked against the following laws, which are known only from press reports. If you have their texts,
//! please check it.
//!
//! * Law 118/2025/QH15 on residence and identification, in force since 1 July 2026.
//! * Decree 58/2026/ND-CP on a person's earlier identification numbers, in force since 15 March 2026.
//! * The civil status law that takes effect on 1 March 2027.

use dancu_proto::registry::PartialDate;

/// The minimum marriage age of a man, in years.
pub const MAN_MARRIES: u32 = 20;
/// The minimum marriage age of a woman, in years. It also applies to people recorded as neither male nor female.
pub const WOMAN_MARRIES: u32 = 18;
/// An adopted child must be younger than this, in years.
pub const ADOPTED_UNDER: u32 = 16;
/// The age limit of the child if the adopter is a step-parent, an uncle or an aunt.
pub const ADOPTED_BY_KIN_UNDER: u32 = 18;
/// The minimum age difference between an adopter and the child, in years.
pub const ADOPTER_OLDER_BY: u32 = 20;
/// The age of majority, in years.
pub const ADULT: u32 = 18;
/// The maximum duration of a temporary residence, and of each extension, in years.
pub const TEMPORARY_YEARS: u32 = 2;
/// The date on which the administrative units of edition V34 took effect.
pub const MERGER: PartialDate = PartialDate { year: 2025, month: 7, day: 1 };
/// The ages at which an identity card must be renewed.
#[doc(hidden)]
pub const CARD_RENEWALS: [u32; 4] = [14, 25, 40, 60];
/// How many years before such an age a new card counts as its renewal.
#[doc(hidden)]
pub const CARD_RENEWED_EARLY: u32 = 2;
