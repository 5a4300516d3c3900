//! The integration tests, in one binary, so that the library is linked only once.

#![allow(clippy::unwrap_used, clippy::print_stdout, clippy::print_stderr)]

mod bench;
mod check_list;
mod cluster;
mod communes;
mod console_lists;
mod console_register;
mod data_format;
mod deployment;
mod diagnosis;
mod documents;
mod first_steps;
mod harness_checks;
mod import;
mod import_ward;
mod installation;
mod manual;
mod nested_json;
mod node_flood;
mod node_service_manager;
mod node_trouble;
mod officers;
mod people;
mod procedures;
mod register_desk;
mod register_tools;
mod release_check;
mod released_api;
mod released_services;
mod sandbox;
mod sign_on;
mod standing;
mod support_bundle;
mod tidy;
mod tools;
mod upgrade_under_load;
