//! The names that most tests need.

pub(crate) use std::sync::Arc;

pub(crate) use dancu_proto::registry::{AccessRecord, ErrorReason, Person, RequestContext};
pub(crate) use dancu_proto::store::command::Op;
pub(crate) use dancu_proto::store::{Command, NodeRow, PersonRow, PersonalIdRow, PolicyRow, reply};

pub(crate) use crate::command::*;
pub(crate) use crate::policy::PolicyKey;
