//! The part of the build script that generates code for the gRPC services, in addition to tonic's.

use std::fmt::{self, Write};

use protox::prost_reflect::{DescriptorPool, MethodDescriptor, ServiceDescriptor};

use crate::{PUBLIC, rust_path, snake};

fn public_services(pool: &DescriptorPool) -> impl Iterator<Item = ServiceDescriptor> {
    pool.services().filter(|it| PUBLIC.contains(&it.parent_file().package_name()))
}

/// A method's HTTP path, and the Rust paths of its request and response.
fn signature(method: &MethodDescriptor) -> [String; 3] {
    let path = format!("/{}/{}", method.parent_service().full_name(), method.name());
    [path, rust_path(method.input().full_name()), rust_path(method.output().full_name())]
}

/// Generates a macro that lists the path, request type and response type of each public method.
pub fn public_methods(pool: &DescriptorPool) -> Result<String, fmt::Error> {
    let mut code =
        "/// Calls the given macro with `(path, request type, response type),` for each public method.
        #[macro_export]
        macro_rules! with_public_methods { ($callback:ident) => { $callback! {\n"
            .to_owned();
    for service in public_services(pool) {
        for [path, request, response] in service.methods().map(|method| signature(&method)) {
            writeln!(code, "({path:?}, $crate::{request}, $crate::{response}),")?;
        }
    }
    Ok(code + "} }; }\n")
}

/// Generates a type that implements `UnaryMethod` for each public method without streams, such as `unary::verification::Verify`.
pub fn unary_methods(pool: &DescriptorPool) -> Result<String, fmt::Error> {
    let mut code = "#[doc(hidden)] pub mod unary {\n".to_owned();
    for service in public_services(pool) {
        writeln!(code, "pub mod {} {{", snake(service.name()))?;
        for method in service.methods().filter(|it| !it.is_client_streaming() && !it.is_server_streaming()) {
            let (name, [path, request, response]) = (method.name(), signature(&method));
            writeln!(
                code,
                "pub enum {name} {{}}
                impl crate::UnaryMethod for {name} {{
                    const PATH: &str = {path:?};
                    type Request = crate::{request};
                    type Response = crate::{response};
                }}"
            )?;
        }
        code += "}\n";
    }
    Ok(code + "}\n")
}
