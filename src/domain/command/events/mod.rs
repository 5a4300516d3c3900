//! Life events.

pub(super) mod adoption;
pub(super) mod birth;
pub(super) mod correction;
pub(super) mod death;
pub(super) mod divorce;
pub(super) mod inheritance;
pub(super) mod marriage;
pub(super) mod nationality;
pub(super) mod residence;
pub(super) mod stay;
