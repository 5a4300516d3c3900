//! The territory of a commune that an amendment names, as a set of *pieces* of the built-in communes.
//!
//! A merger unites the pieces of its predecessors. A split divides each piece of the predecessor among all successors, because
//! nobody has said which goes where. So a piece may be empty, and two units that share one only *may* overlap.

use dancu_proto::registry::UnitEdition::V34;

use super::table::TABLE;
use super::{Coverage, Unit};

/// Whether a commune exists today.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Status {
    Current,
    Abolished,
    /// Only a withdrawn amendment created it. Records may have its code, and it lies somewhere within its pieces.
    Withdrawn,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Ground {
    pub status: Status,
    pub pieces: Vec<Piece>,
    /// See `Unit.former_extent` in units.proto.
    pub former_extent: u32,
}

/// A built-in commune, or a part of it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Piece {
    pub base: &'static Unit,
    /// The code of the successor that got it, for each split.
    pub path: Vec<String>,
}

impl Piece {
    fn contains(&self, base: &Unit, path: &[String]) -> bool {
        self.base.code == base.code && path.starts_with(&self.path)
    }

    fn is_apart(&self, unit: &Unit) -> bool {
        let Some(ground) = &unit.ground else { return self.base.is_apart(unit) };
        !ground.pieces.iter().any(|it| self.contains(it.base, &it.path) || it.contains(self.base, &self.path))
    }
}

impl Ground {
    fn has(&self, base: &Unit, path: &[String]) -> bool {
        self.status != Status::Withdrawn && self.pieces.iter().any(|piece| piece.contains(base, path))
    }

    /// Whether a commune with this ground contains a unit.
    pub fn coverage_of(&self, held: &Unit) -> Coverage {
        let covers = match &held.ground {
            Some(ground) => ground.pieces.iter().all(|piece| self.has(piece.base, &piece.path)),
            None if held.edition == V34 => self.has(held, &[]),
            None => TABLE.smallest(V34, &held.other).all(|commune| self.has(commune, &[])),
        };
        if covers { Coverage::Covers } else { self.overlap_with(held) }
    }

    /// Whether a built-in unit contains a commune with this ground.
    pub fn coverage_by(&self, claimed: &Unit) -> Coverage {
        let covers = self.pieces.iter().all(|piece| claimed.coverage_of(piece.base) == Coverage::Covers);
        if covers { Coverage::Covers } else { self.overlap_with(claimed) }
    }

    fn overlap_with(&self, unit: &Unit) -> Coverage {
        if self.pieces.iter().all(|piece| piece.is_apart(unit)) {
            Coverage::Apart
        } else {
            Coverage::Undetermined
        }
    }
}

impl Unit {
    /// Whether an amendment names it.
    pub(crate) fn is_amended(&self) -> bool {
        self.ground.is_some()
    }

    /// False for a commune of V34 that an amendment has abolished, or that only a withdrawn one created.
    #[doc(hidden)]
    pub fn is_current(&self) -> bool {
        self.ground.as_ref().is_none_or(|ground| ground.status == Status::Current)
    }

    /// See `Unit.former_extent` in units.proto.
    #[doc(hidden)]
    pub fn former_extent(&self) -> u32 {
        self.ground.as_ref().map_or(0, |ground| ground.former_extent)
    }

    /// Whether only a withdrawn amendment created it.
    #[doc(hidden)]
    pub fn is_withdrawn(&self) -> bool {
        self.ground.as_ref().is_some_and(|ground| ground.status == Status::Withdrawn)
    }

    /// The built-in communes that an amended commune overlaps, by code.
    pub(super) fn base_communes(&self) -> Vec<&'static Self> {
        let mut all: Vec<_> = self.ground.iter().flat_map(|it| &it.pieces).map(|piece| piece.base).collect();
        all.sort_unstable_by_key(|unit| unit.code);
        all.dedup_by_key(|unit| unit.code);
        all
    }
}
