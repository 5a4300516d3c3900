//! Reads `cluster/compose.yml`.

use serde_json::Value;

use super::engine::{Container, Deployment, Engine, Probe, command, documents, each, text};

/// Sorts the services by their restart policies: a node always restarts, a job restarts until it succeeds, and the setup runs once.
pub fn read(engine: &mut Engine) -> Deployment {
    let file = documents("compose.yml").remove(0);
    let clients = engine.volume("clients");
    let (agency, operator) = (clients.join("agency"), clients.join("operator"));
    let mut deployment =
        Deployment { setup: Vec::new(), nodes: Vec::new(), jobs: Vec::new(), agency, operator };
    for (name, service) in file["services"].as_object().unwrap() {
        let container = container(engine, name, service);
        match service["restart"].as_str() {
            None => deployment.setup.push(container),
            Some(policy) if policy.starts_with("on-failure") => deployment.jobs.push(container),
            Some(_) => {
                assert_eq!(service["depends_on"]["setup"]["condition"], "service_completed_successfully");
                engine.add_host(&container.host);
                deployment.nodes.push(container);
            }
        }
    }
    deployment
}

fn container(engine: &Engine, name: &str, service: &Value) -> Container {
    // Compose replaces `$NAME` with a variable of the user's shell, and `$$` with `$`.
    let literal = |value: String| {
        assert!(!value.replace("$$", "").contains('$'), "Compose would interpolate: {value}");
        value.replace("$$", "$")
    };
    let mount = |mount: String| {
        let parts: Vec<&str> = mount.split(':').collect();
        (parts[1].to_owned(), engine.volume(parts[0]))
    };
    let variables = service["environment"].as_object().into_iter().flatten();
    let check: Vec<String> = each(&service["healthcheck"]["test"]).map(text).collect();
    let probe = check
        .split_first()
        .filter(|(kind, _)| *kind == "CMD")
        .map(|(_, words)| Probe::Command(words.to_vec()));
    Container {
        name: name.to_owned(),
        host: each(&service["networks"]["default"]["aliases"]).map(text).next().unwrap_or_default(),
        command: command(&service["entrypoint"], &service["command"]).into_iter().map(literal).collect(),
        variables: variables.map(|(name, value)| (name.clone(), literal(text(value)))).collect(),
        mounts: each(&service["volumes"]).map(text).map(mount).collect(),
        probes: probe.into_iter().collect(),
    }
}
