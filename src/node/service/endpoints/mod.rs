//! The gRPC services, one module each. The parent module does what all methods share, such as authorization and auditing.

/// Implements a service from a table of its methods. The request and response types are taken from the service's package. The
/// kind of a method determines the arguments of its handler:
///
/// | kind | handler |
/// |---|---|
/// | `read` | takes a `Lookup`, whose caller is already identified, and the request (see `Shared::lookup`) |
/// | `attest` | like `read`, but borrows the request, which may ask for a receipt (see `receipts::serve`) |
/// | `write` | takes the request and returns the write to apply (see `write::one`) |
/// | `call` | takes the `Call` and the request |
/// | `order` | takes the operator's `AdminCall` and the request (see `cluster`) |
///
/// Methods that fit none of these kinds follow the table, in braces.
macro_rules! service {
    (
        $package:ident::$server:ident::$service:ident;
        $($kind:ident $name:ident($request:ident) -> $response:ident = $function:expr;)*
        $({ $($other:tt)* })?
    ) => {
        #[tonic::async_trait]
        impl dancu_proto::$package::$server::$service for crate::service::endpoints::Api {
            $(
                // The signature that `async_trait` generates. rustc caches no proof across such lifetime bounds, so it would prove
                // for each method that the whole node is `Send`. The inner function has no bounds.
                fn $name<'api, 'future>(
                    &'api self,
                    request: tonic::Request<dancu_proto::$package::$request>,
                ) -> crate::service::endpoints::Responding<'future, dancu_proto::$package::$response>
                where
                    'api: 'future,
                    Self: 'future,
                {
                    fn respond(
                        api: &crate::service::endpoints::Api,
                        request: tonic::Request<dancu_proto::$package::$request>,
                    ) -> crate::service::endpoints::Responding<'_, dancu_proto::$package::$response> {
                        Box::pin(async move { answer!($kind, api, request, $function) })
                    }
                    respond(self, request)
                }
            )*
            $($($other)*)?
        }
    };
}

/// The body of a method: see [`service!`].
macro_rules! answer {
    (read, $shared:ident, $request:ident, $function:expr) => {
        $shared
            .lookup($request, async |call: &crate::service::lookup::Lookup, request| {
                call.identify_reader(request.context.as_ref())?;
                $function(call, request).await
            })
            .await
    };
    (attest, $shared:ident, $request:ident, $function:expr) => {{
        let (pending, position) = $shared
            .lookup_with_position($request, async |call: &crate::service::lookup::Lookup, request| {
                crate::service::endpoints::receipts::serve(call, request, $function).await
            })
            .await?;
        pending.finish(position).map(tonic::Response::new)
    }};
    (write, $shared:ident, $request:ident, $function:expr) => {{
        let call = $shared.begin(&$request)?;
        let writing = {
            let mut request = $request.into_inner();
            crate::service::write::one(&call, request.context.take(), request, $function)?
        };
        writing.await.map(tonic::Response::new)
    }};
    (call, $shared:ident, $request:ident, $function:expr) => {
        $shared.answer($request, $function).await
    };
    (order, $shared:ident, $request:ident, $function:expr) => {
        $shared.serve_admin($request, $function).await
    };
}

mod access;
mod audit;
mod change_requests;
mod cluster;
mod consent;
mod credentials;
pub(super) mod feed;
mod health;
mod office;
mod policy;
mod receipts;
pub(crate) mod registry;
mod residents;
pub(super) mod statistics;
mod subscriptions;
mod uin;
mod units;
mod verification;

use std::ops::Deref;
use std::sync::Arc;

use dancu_domain::units::all as all_units;
use dancu_proto::DESCRIPTORS;
use dancu_proto::cluster::cluster_admin_server::ClusterAdminServer;
use dancu_proto::registry::admin_units_server::AdminUnitsServer;
use dancu_proto::registry::audit_server::AuditServer;
use dancu_proto::registry::change_feed_server::ChangeFeedServer;
use dancu_proto::registry::change_requests_server::ChangeRequestsServer;
use dancu_proto::registry::consent_server::ConsentServer;
use dancu_proto::registry::credentials_server::CredentialsServer;
use dancu_proto::registry::data_access_server::DataAccessServer;
use dancu_proto::registry::eid_account_server::EidAccountServer;
use dancu_proto::registry::office_server::OfficeServer;
use dancu_proto::registry::policy_server::PolicyServer;
use dancu_proto::registry::population_registry_server::PopulationRegistryServer;
use dancu_proto::registry::residents_server::ResidentsServer;
use dancu_proto::registry::statistics_server::StatisticsServer;
use dancu_proto::registry::subscriptions_server::SubscriptionsServer;
use dancu_proto::registry::uin_management_server::UinManagementServer;
use dancu_proto::registry::verification_server::VerificationServer;
use futures::future::BoxFuture;
use tonic::codec::CompressionEncoding::Gzip;

use super::dispatch::{self, Dispatcher};
use super::{ServeError, Shared};

type Responding<'a, T> = BoxFuture<'a, Result<tonic::Response<T>, tonic::Status>>;

/// Implements all generated services. The orphan rule requires a type of this crate.
pub(super) struct Api(pub Arc<Shared>);

impl Deref for Api {
    type Target = Arc<Shared>;

    fn deref(&self) -> &Arc<Shared> {
        &self.0
    }
}

/// Builds the dispatcher with all services.
pub(super) fn all(shared: &Arc<Shared>) -> Result<Dispatcher, ServeError> {
    // Load the lists now, so that no request has to wait for them.
    tracing::debug!(units = all_units().len(), "loaded the lists of administrative units");
    let limit = shared.limits.max_message_bytes;
    // Responses are limited where they are built (call.rs), with a better error than the transport's.
    let answer_limit = usize::MAX;
    let mut calls = Dispatcher::new(&shared.metrics, limit, shared.clone())
        .with(health::start(shared).accept_compressed(Gzip))
        .with(reflection("grpc.reflection.v1.ServerReflection").build_v1()?.accept_compressed(Gzip))
        .with(
            reflection("grpc.reflection.v1alpha.ServerReflection").build_v1alpha()?.accept_compressed(Gzip),
        );
    /// Adds services with these limits.
    macro_rules! add {
        ($($server:ident)*) => {$(
            let server = $server::new(Api(shared.clone())).accept_compressed(Gzip).send_compressed(Gzip);
            calls = calls.with(
                server.max_decoding_message_size(limit).max_encoding_message_size(answer_limit),
            );
        )*};
    }
    add!(PopulationRegistryServer VerificationServer DataAccessServer UinManagementServer CredentialsServer);
    add!(EidAccountServer PolicyServer ChangeFeedServer StatisticsServer ConsentServer AuditServer OfficeServer);
    add!(ChangeRequestsServer ResidentsServer SubscriptionsServer AdminUnitsServer ClusterAdminServer);
    Ok(calls)
}

/// The size of a page, given the default and the maximum.
fn page_size(limit: u32, (default, max): (usize, usize)) -> Result<usize, tonic::Status> {
    match limit as usize {
        0 => Ok(default),
        limit if limit <= max => Ok(limit),
        _ => Err(super::status::invalid("limit", dancu_messages::api::AtMost { max })),
    }
}

/// Builds the reflection service for the client listener. It omits the peer protocol, which has a separate listener. Of the two
/// reflection versions, each lists only itself.
pub(super) fn reflection(own: &'static str) -> tonic_reflection::server::Builder<'static> {
    dispatch::services("dancu.")
        .chain(["grpc.health.v1.Health", own])
        .fold(
            tonic_reflection::server::Builder::configure(),
            tonic_reflection::server::Builder::with_service_name,
        )
        .register_encoded_file_descriptor_set(DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
}
