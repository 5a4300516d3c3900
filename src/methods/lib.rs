//! The methods that a node serves to clients: who may call each, how its calls are admitted, and what it reveals.
//!
//! [`Method`] is generated from the .proto files, and `table.rs` has a row for each variant. The node enforces the role and the
//! admission class. The command line and the console show the description in the audit trail.
//!
//! This crate must not depend on the node or the registry's rules. The peer protocol has its own table, in `node/host/trust`.

mod table;

use dancu_messages::Text;

pub use self::m::CATALOG;

/// The messages of this crate, generated from `locales/`.
mod m {
    include!(concat!(env!("OUT_DIR"), "/messages.rs"));
}

/// The role that a method requires of its caller. Every agency has all three roles of agencies, which only classify calls: its policies
/// decide what it may do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// Any client with a certificate. The method returns no records.
    Anyone,
    /// An agency that reads records.
    Reader,
    /// An agency that verifies claims.
    Verifier,
    /// An agency that writes.
    Writer,
    /// An operator who may view the cluster. An administrator may too.
    Observer,
    /// An operator who may change the cluster, the policies and the change feeds.
    Administrator,
    /// An operator who may read the audit trail.
    Auditor,
}

impl Role {
    /// Whether only agencies have this role.
    pub fn is_agency(self) -> bool {
        match self {
            Self::Reader | Self::Verifier | Self::Writer => true,
            Self::Anyone | Self::Observer | Self::Administrator | Self::Auditor => false,
        }
    }
}

/// How admission control treats the calls of a method.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum AdmissionClass {
    /// Never shed: it matters most during overload, or it is a stream that only operators and tools open.
    Exempt,
    /// A short call, usually about one person.
    Single,
    /// A call that reads many people. It waits in a separate lane, and the audit log does not delay a sync for its record.
    Batch,
    /// Admitted like a short call, but served by background work, which must not yield to it.
    Background,
    /// A stream whose requests are admitted and counted one by one.
    Stream,
    /// A stream whose responses are admitted and counted one by one, and produced by background work.
    Feed,
}

/// What the .proto files say about a method.
struct Signature {
    path: &'static str,
    name: &'static str,
    streams_requests: bool,
    streams_responses: bool,
}

/// Defines [`Method`] from rows of variant, package, name, and whether the requests and the responses are streams.
macro_rules! define_method {
    ($(($variant:ident, $package:literal, $name:literal, $requests:literal, $responses:literal),)+) => {
        /// A method of the client API, named by its service and its own name.
        #[derive(Debug, Clone, Copy, PartialEq, Eq)]
        pub enum Method {
            $($variant,)+
        }

        impl Method {
            /// All methods.
            pub const ALL: &[Self] = &[$(Self::$variant,)+];

            /// The method with this HTTP path.
            pub fn from_path(path: &str) -> Option<Self> {
                match path {
                    $(concat!("/", $package, ".", $name) => Some(Self::$variant),)+
                    _ => None,
                }
            }

            fn signature(self) -> &'static Signature {
                match self {
                    $(Self::$variant => &Signature {
                        path: concat!("/", $package, ".", $name),
                        name: $name,
                        streams_requests: $requests,
                        streams_responses: $responses,
                    },)+
                }
            }
        }
    };
}

/// Adds the standard gRPC services to dancu's own.
macro_rules! add_standard_methods {
    ($($own:tt)+) => {
        define_method! {
            $($own)+
            (HealthCheck, "grpc.health.v1", "Health/Check", false, false),
            (HealthWatch, "grpc.health.v1", "Health/Watch", false, true),
            (HealthList, "grpc.health.v1", "Health/List", false, false),
            (ReflectionV1, "grpc.reflection.v1", "ServerReflection/ServerReflectionInfo", true, true),
            (ReflectionV1Alpha, "grpc.reflection.v1alpha", "ServerReflection/ServerReflectionInfo", true, true),
        }
    };
}

dancu_proto::with_public_rpcs!(add_standard_methods);

impl Method {
    /// The method with this [name](Self::name). An audit record from a later release may name an unknown one.
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|method| method.name() == name)
    }

    /// The name in metrics, logs and audit records, such as `Verification/Verify`.
    pub fn name(self) -> &'static str {
        self.signature().name
    }

    /// The full name of the service, such as `dancu.registry.v1.Verification`.
    pub fn service(self) -> &'static str {
        self.signature().path.split('/').nth(1).unwrap_or_default()
    }

    /// Whether the client sends a stream of requests.
    pub fn streams_requests(self) -> bool {
        self.signature().streams_requests
    }

    /// Whether the requests or the responses are a stream.
    pub fn is_streaming(self) -> bool {
        self.streams_requests() || self.signature().streams_responses
    }

    /// The role that the caller needs.
    pub fn role(self) -> Role {
        table::row(self).0
    }

    /// How its calls are admitted.
    pub fn admission_class(self) -> AdmissionClass {
        table::row(self).1
    }

    /// What a call reveals or asks for, in words for the person concerned.
    pub fn description(self) -> Text {
        table::row(self).2
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn method_is_found_by_its_path_and_its_name() {
        let verify = Method::from_path("/dancu.registry.v1.Verification/Verify").unwrap();
        assert_eq!(verify.name(), "Verification/Verify");
        assert_eq!(verify.service(), "dancu.registry.v1.Verification");
        assert_eq!(Method::from_name("ClusterAdmin/Init"), Some(Method::ClusterAdminInit));

        for unknown in ["/dancu.peer.v1.Peer/Identify", "/other.Verification/Verify", "Verification/Verify"] {
            assert_eq!(Method::from_path(unknown), None, "{unknown}");
        }
    }

    #[test]
    fn admission_class_fits_the_signature() {
        for method in Method::ALL {
            let fits = match method.admission_class() {
                AdmissionClass::Exempt => !method.role().is_agency(),
                // Admission reads the whole request first.
                AdmissionClass::Single | AdmissionClass::Batch | AdmissionClass::Background => {
                    !method.is_streaming()
                }
                AdmissionClass::Stream => method.streams_requests(),
                AdmissionClass::Feed => method.is_streaming() && !method.streams_requests(),
            };
            assert!(fits, "{method:?}");
        }
    }
}
