//! Reads `cluster/kubernetes.yml`, and issues the Certificates in `cluster/kubernetes-certificates.yml` in place of cert-manager.

use std::collections::BTreeMap;
use std::fs::{self, Permissions};
use std::os::unix::fs::PermissionsExt as _;
use std::path::PathBuf;

use dancu::storage::sealing::MasterKey;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType,
};
use serde_json::Value;

use super::engine::{Container, Deployment, Engine, Probe, command, documents, each, text};

/// The Secrets that the manual tells the operator to create, with their keys.
const MASTER_KEYS: [(&str, &[&str]); 2] = [
    ("central-master-keys", &["central-0", "central-1", "central-2"]),
    ("province-master-keys", &["province-0"]),
];

/// The objects of both manifests.
struct Objects(Vec<Value>);

impl Objects {
    fn all<'a>(&'a self, kind: &'a str) -> impl Iterator<Item = &'a Value> {
        self.0.iter().filter(move |object| object["kind"] == kind)
    }

    fn get<'a>(&'a self, kind: &'a str, name: &Value) -> &'a Value {
        self.all(kind)
            .find(|object| object["metadata"]["name"] == *name)
            .unwrap_or_else(|| panic!("no {kind} {name}"))
    }
}

/// A pod of a StatefulSet or a Job.
struct Pod<'a> {
    name: String,
    host: String,
    owner: &'a Value,
}

pub fn read(engine: &mut Engine) -> Deployment {
    let objects = Objects([documents("kubernetes.yml"), documents("kubernetes-certificates.yml")].concat());
    let pods: Vec<Pod<'_>> = objects.all("StatefulSet").flat_map(|set| pods(&objects, set)).collect();
    pods.iter().for_each(|pod| engine.add_host(&pod.host));
    issue_certificates(engine, &objects);
    for (name, keys) in MASTER_KEYS {
        for key in keys {
            fs::write(secret(engine, name).join(key), MasterKey::generate().unwrap()).unwrap();
        }
    }
    let job = objects.all("Job").next().unwrap();
    assert_eq!(job["spec"]["template"]["spec"]["restartPolicy"], "OnFailure");
    Deployment {
        setup: Vec::new(),
        nodes: pods.iter().flat_map(|pod| containers(engine, &objects, pod)).collect(),
        jobs: containers(engine, &objects, &Pod { name: "job".to_owned(), host: String::new(), owner: job }),
        agency: secret(engine, "agency-g01"),
        operator: secret(engine, "operator-admin"),
    }
}

fn secret(engine: &Engine, name: &str) -> PathBuf {
    engine.volume(&format!("secrets/{name}"))
}

fn pods<'a>(objects: &Objects, set: &'a Value) -> Vec<Pod<'a>> {
    let (metadata, spec) = (&set["metadata"], &set["spec"]);
    // The engine starts all pods at once and resolves their names before they are ready. Kubernetes does so only on request.
    let service = &objects.get("Service", &spec["serviceName"])["spec"];
    assert_eq!(spec["podManagementPolicy"], "Parallel");
    assert!(service["clusterIP"] == "None" && service["publishNotReadyAddresses"] == true);
    let labels = &spec["template"]["metadata"]["labels"];
    assert!(service["selector"].as_object().unwrap().iter().all(|(label, value)| labels[label] == *value));
    let pod = |number| {
        let name = format!("{}-{number}", text(&metadata["name"]));
        let host = format!("{name}.{}.{}.svc", text(&spec["serviceName"]), text(&metadata["namespace"]));
        Pod { name, host, owner: set }
    };
    (0..spec["replicas"].as_u64().unwrap()).map(pod).collect()
}

/// The containers of a pod, in the order in which they start.
fn containers(engine: &Engine, objects: &Objects, pod: &Pod<'_>) -> Vec<Container> {
    let spec = &pod.owner["spec"]["template"]["spec"];
    let container = |container: &Value| {
        let name = format!("{}-{}", pod.name, text(&container["name"]));
        let probe = |kind: &str| {
            let get = container.get(kind).map(|probe| &probe["httpGet"])?;
            let port = each(&container["ports"]).find(|port| port["name"] == get["port"]).unwrap();
            Some(Probe::Http { port: port["containerPort"].as_u64().unwrap(), path: text(&get["path"]) })
        };
        let mount = |mount: &Value| {
            let directory = engine.volume(&format!("{name}/{}", text(&mount["name"])));
            match each(&spec["volumes"]).find(|volume| volume["name"] == mount["name"]) {
                Some(volume) => project(engine, volume, &directory),
                None => assert!(
                    each(&pod.owner["spec"]["volumeClaimTemplates"])
                        .any(|it| it["metadata"]["name"] == mount["name"])
                ),
            }
            (text(&mount["mountPath"]), directory)
        };
        Container {
            host: pod.host.clone(),
            command: command(&container["command"], &container["args"]),
            variables: variables(objects, pod, container),
            mounts: each(&container["volumeMounts"]).map(mount).collect(),
            probes: ["startupProbe", "readinessProbe", "livenessProbe"]
                .into_iter()
                .filter_map(probe)
                .collect(),
            name: name.clone(),
        }
    };
    each(&spec["initContainers"]).chain(each(&spec["containers"])).map(container).collect()
}

fn variables(objects: &Objects, pod: &Pod<'_>, container: &Value) -> Vec<(String, String)> {
    let mut all = Vec::new();
    // The kubelet describes each Service that has a cluster IP. Nothing connects to these addresses.
    for service in objects.all("Service").filter(|service| service["spec"]["clusterIP"] != "None") {
        let prefix = text(&service["metadata"]["name"]).to_uppercase().replace('-', "_");
        let links = [
            ("SERVICE_HOST", "127.0.0.1"),
            ("SERVICE_PORT_CLIENTS", "7001"),
            ("PORT", "tcp://127.0.0.1:7001"),
        ];
        all.extend(links.map(|(name, value)| (format!("{prefix}_{name}"), value.to_owned())));
    }
    for source in each(&container["envFrom"]).filter(|source| source["secretRef"]["optional"] != true) {
        let data = objects.get("ConfigMap", &source["configMapRef"]["name"])["data"].as_object().unwrap();
        all.extend(data.iter().map(|(name, value)| (name.clone(), text(value))));
    }
    for variable in each(&container["env"]) {
        let value = if variable["valueFrom"]["fieldRef"]["fieldPath"] == "metadata.name" {
            pod.name.clone()
        } else {
            all.iter().fold(text(&variable["value"]), |text, (name, value)| {
                text.replace(&format!("$({name})"), value)
            })
        };
        all.push((text(&variable["name"]), value));
    }
    all
}

/// Copies the keys of a volume's Secrets into its directory, with the volume's file mode.
fn project(engine: &Engine, volume: &Value, directory: &std::path::Path) {
    let copy = |name: &Value, key: &str, path: &str, volume: &Value| {
        let (to, mode) = (directory.join(path), volume["defaultMode"].as_u64().unwrap_or(0o644));
        fs::create_dir_all(to.parent().unwrap()).unwrap();
        fs::copy(secret(engine, &text(name)).join(key), &to)
            .unwrap_or_else(|error| panic!("{name} {key}: {error}"));
        fs::set_permissions(to, Permissions::from_mode(mode.try_into().unwrap())).unwrap();
    };
    for source in each(&volume["projected"]["sources"]).map(|source| &source["secret"]) {
        for item in each(&source["items"]) {
            copy(&source["name"], &text(&item["key"]), &text(&item["path"]), &volume["projected"]);
        }
    }
    if let Some(whole) = volume.get("secret") {
        for file in fs::read_dir(secret(engine, &text(&whole["secretName"]))).unwrap() {
            let key = file.unwrap().file_name().into_string().unwrap();
            copy(&whole["secretName"], &key, &key, whole);
        }
    }
}

/// Writes the Secret of each Certificate. A CA must come before the certificates that it signs.
fn issue_certificates(engine: &Engine, objects: &Objects) {
    let mut authorities: BTreeMap<String, (String, Issuer<'static, KeyPair>)> = BTreeMap::new();
    for spec in objects.all("Certificate").map(|certificate| &certificate["spec"]) {
        let (params, key, name) =
            (parameters(engine, spec), KeyPair::generate().unwrap(), text(&spec["secretName"]));
        let (authority, certificate) =
            match objects.get("Issuer", &spec["issuerRef"]["name"])["spec"].get("ca") {
                Some(ca) => {
                    let (authority, issuer) = &authorities[&text(&ca["secretName"])];
                    (authority.clone(), params.signed_by(&key, issuer).unwrap().pem())
                }
                None => {
                    let own = params.self_signed(&key).unwrap().pem();
                    (own.clone(), own)
                }
            };
        for (file, pem) in
            [("ca.crt", &authority), ("tls.crt", &certificate), ("tls.key", &key.serialize_pem())]
        {
            fs::write(secret(engine, &name).join(file), pem).unwrap();
        }
        if spec["isCA"] == true {
            authorities.insert(name, (certificate, Issuer::new(params, key)));
        }
    }
}

fn parameters(engine: &Engine, spec: &Value) -> CertificateParams {
    let hosts: Vec<String> = each(&spec["dnsNames"]).map(|host| engine.resolve(&text(host))).collect();
    let mut params = CertificateParams::new(hosts).unwrap();
    params.distinguished_name.push(DnType::CommonName, text(&spec["commonName"]));
    params
        .subject_alt_names
        .extend(each(&spec["uris"]).map(|uri| SanType::URI(text(uri).try_into().unwrap())));
    for usage in each(&spec["usages"]).map(text) {
        match usage.as_str() {
            "digital signature" => params.key_usages.push(KeyUsagePurpose::DigitalSignature),
            "server auth" => params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth),
            "client auth" => params.extended_key_usages.push(ExtendedKeyUsagePurpose::ClientAuth),
            other => panic!("unknown usage: {other}"),
        }
    }
    if spec["isCA"] == true {
        params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
        params.key_usages.push(KeyUsagePurpose::KeyCertSign);
    }
    params
}
