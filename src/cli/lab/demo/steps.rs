//! The steps of `dancu demo`, in order, with one function for each.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Instant;

use dancu_client::{Certificates, Client, ClientOptions};
use dancu_domain::population::Population;
use dancu_lists::import;
use dancu_proto::cluster::{NodeAssignment, NodeState, RestrictRequest};
use dancu_proto::registry::claim::Value as ClaimValue;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AccessPolicy, AccessRecord, Agency, Attribute, Consistency, CreatePerson, Doubt, ErrorReason,
    ExplainRequest, LegalBasis, Operation, PatchPerson, Person, PersonField, PersonKey, PersonName,
    QueryAccessesRequest, ReadOptions, RequestContext, Subject, VerifyPermission,
};
use dancu_runtime::config::Role;
use dancu_runtime::tls::Principal;
use dancu_ui::answer::meta_text;
use dancu_ui::cluster::status_text;
use dancu_ui::json::{normalise, word};
use dancu_ui::language::{Language, within};
use dancu_ui::output::grouped;
use dancu_ui::{Failure, failure};
use serde_json::json;
use tokio_util::sync::CancellationToken;

use super::{Demo, Narrator, TIMEOUT};
use crate::lab::claim;
use crate::lab::fleet::load::{Ack, Load, ReadBack, read_back};
use crate::lab::{bootstrap, generate};
use crate::{audit, fetch, policy, receipt};

/// How many writes at one province are verified at the other.
pub(super) const ROUNDS: u32 = 100;
/// Indexes of the provincial nodes in the fleet.
pub(super) const PROVINCES: [usize; 2] = [3, 4];
/// The agency that may only verify the names and birth dates of living people.
const BANK: &str = "BANK01";
/// Number of accesses to display.
const SHOWN: usize = 5;
/// A query limit that is high enough to return all accesses.
const ALL: u32 = 500;

impl Demo {
    /// Forms a cluster of the nodes.
    pub async fn form(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        narrator.step("Three central nodes form a cluster, two provincial nodes join it")?;
        self.clients = bootstrap::form(&mut self.fleet, TIMEOUT).await?;
        // The demo's agency covers the whole country, so it must be named. an-giang refers its writes to the central nodes.
        for (node, province, agencies) in
            [("ha-noi", "01", vec!["demo".to_owned()]), ("an-giang", "91", Vec::new())]
        {
            let (node, provinces) = (node.to_owned(), vec![province.to_owned()]);
            self.clients[0].assign_node(NodeAssignment { node, provinces, agencies, backup: false }).await?;
        }
        self.clients[0].restrict(RestrictRequest::default()).await?;
        let status = self.clients[0].status(false).await?;
        narrator.say(&status_text(&status.cluster_id, &status.nodes))?;
        let leaders = status.nodes.iter().filter(|node| node.state() == NodeState::Leader).count();
        narrator.check(leaders == 1 && status.nodes.len() == 5, "five nodes, one leader")
    }

    /// Generates a population and imports it at a province.
    pub async fn import(&mut self, narrator: &mut Narrator, count: u64, seed: u64) -> Result<(), Failure> {
        narrator.step(&format!("{} citizens are imported at a provincial node", grouped(count)))?;
        let file = self.folder.join("people.ndjson");
        let output = File::create(&file).map_err(|e| failure::file_failure("write", &file, &e))?;
        generate::write(seed, 0..count, &indicatif::ProgressBar::hidden(), output)
            .map_err(|e| failure::file_failure("write", &file, &e))?;
        let job = import::Job { file, mapping: None, chunk: 500, name: None, rejects: None };
        let (name, tally) =
            import::import(&self.clients[PROVINCES[0]], job, &CancellationToken::new()).await?;
        self.population = Some((Population::new(seed), count));
        narrator.say(&format!("   {}", within(Language::En, || tally.text())))?;
        self.report.insert("import".to_owned(), tally.json(&name));
        narrator.check(tally.counts.created == count, &format!("all {} are in the registry", grouped(count)))
    }

    /// Verifies a person at a province, linearizably.
    pub async fn verify(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        narrator.step("A linearizable verification at a provincial node")?;
        let (population, _) = self.population.as_ref().expect("people were imported");
        let person = normalised(population.person(0));
        let name = person.full_name();
        let claims = vec![
            claim(Attribute::FullName, ClaimValue::Text(name)),
            claim(Attribute::BirthDate, ClaimValue::Date(person.birth_date.unwrap_or_default())),
            claim(Attribute::Gender, ClaimValue::Gender(person.gender)),
            claim(Attribute::GivenName, ClaimValue::Text("Nobody".to_owned())),
        ];
        let subject = Subject { key: Some(by_personal_id(&person)), claims, ..Subject::default() };
        let begun = Instant::now();
        let answer = self.clients[PROVINCES[0]].verify(subject, ReadOptions::default()).await?;
        let took = begun.elapsed();
        for verdict in &answer.verdicts {
            let about = word(verdict.attribute());
            let said = word(verdict.verdict());
            narrator.say(&format!("   {about:<12} {said}"))?;
        }
        let meta = answer.meta.unwrap_or_default();
        narrator.say(&format!("   {} · took {:.1} ms", meta_text(&meta), took.as_secs_f64() * 1000.0))?;
        let linearizable = meta.consistency_served() == Consistency::Linearizable;
        let verdicts: Vec<&str> = answer.verdicts.iter().map(|v| word(v.verdict())).collect();
        let right = verdicts == ["match", "match", "match", "no_match"];
        narrator.check(
            linearizable && right,
            "true claims match, false ones do not, and the response is up to date",
        )
    }

    /// Changes a person at one province and verifies the change at the other, repeatedly.
    pub async fn write_here_read_there(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        narrator.step("A write at one province is seen by the next verification at the other")?;
        let (here, there) = (&self.clients[PROVINCES[0]], &self.clients[PROVINCES[1]]);
        let (population, _) = self.population.as_ref().expect("people were imported");
        let mut person = Person {
            personal_id: String::new(),
            cancelled_personal_ids: Vec::new(),
            old_id_numbers: Vec::new(),
            credentials: Vec::new(),
            residence_file_no: String::new(),
            household_role: 0,
            ..normalised(population.person(0))
        };
        let create = CreatePerson { person: Some(person.clone()), accept_existing: false };
        // An imported person has the same name, so confirm the plausibility warnings.
        let confirmed = vec![Doubt::RecordedAlready.into(), Doubt::ProbableDuplicate.into()];
        let context = RequestContext { confirmed, ..here.context() };
        let uid = here.create(context, create).await?.written.unwrap_or_default().person_uid;
        let key: PersonKey = Key::PersonUid(uid).into();
        let mut seen = 0;
        for round in 0..ROUNDS {
            let given = if round % 2 == 0 { "Thúy" } else { "Thùy" };
            let name = person.birth_name.get_or_insert_default();
            given.clone_into(&mut name.given);
            let patch = given_name_patch(&key, name);
            let written = here.patch(here.context(), patch).await?.meta.unwrap_or_default();
            let claims = vec![claim(Attribute::GivenName, ClaimValue::Text(given.to_owned()))];
            let subject = Subject { key: Some(key.clone()), claims, ..Subject::default() };
            let answer = there.verify(subject, ReadOptions::default()).await?;
            let revision = answer.meta.unwrap_or_default().revision;
            seen += u32::from(answer.all_match && revision >= written.revision);
        }
        self.written.push((key, person));
        self.report.insert("writes_seen_at_the_other_province".to_owned(), json!(seen));
        narrator.check(
            seen == ROUNDS,
            &format!("{ROUNDS} changes written, {seen} seen by the verification after each"),
        )
    }

    /// An operator is denied a record, and an auditor lists the accesses to a person.
    pub async fn audit_trail(&mut self, narrator: &mut Narrator) -> Result<(), Failure> {
        narrator.step("The audit trail: an operator is denied, and an auditor sees who asked about her")?;
        let (her, _) = self.written.first().cloned().expect("it was written before");
        let (central, province) = (&self.clients[0], &self.clients[PROVINCES[1]]);
        province.read(her.clone(), ReadOptions::default()).await?;

        let operator = self.as_operator(PROVINCES[1])?;
        let denied = operator.read(her.clone(), ReadOptions::default()).await.err();
        let why = denied.as_ref().map(|error| error.message().to_owned()).unwrap_or_default();
        narrator.say(&format!("   {why}"))?;
        let is_denied = denied.is_some_and(|error| error.reason() == ErrorReason::MethodNotPermitted);
        narrator.check(is_denied, "an operator of the cluster cannot read records")?;

        let history = central.access_history(her, ALL, bytes::Bytes::new(), ReadOptions::default()).await?;
        let newest = &history.accesses[..history.accesses.len().min(SHOWN)];
        narrator.say(&audit::table_of(newest, &dancu_ui::audit::Names::default()))?;
        let complete = history.coverage.iter().all(|of| of.held == of.known && of.asked_at_ms > 0);
        let verified = |access: &&AccessRecord| {
            access.method == "Verification/Verify" && access.code == 0 && access.caller == "agency demo"
        };
        let count = history.accesses.iter().filter(verified).count();
        narrator.check(
            complete && count == ROUNDS as usize,
            &format!(
                "a central node lists the {count} verifications of her at the other province, each once"
            ),
        )?;

        let asked = QueryAccessesRequest { refused: true, limit: ALL, ..QueryAccessesRequest::default() };
        let refused = central.query_accesses(asked).await?.accesses;
        let recorded = |access: &AccessRecord| {
            access.reason() == ErrorReason::MethodNotPermitted && access.caller.starts_with("operator")
        };
        narrator.check(refused.iter().any(recorded), "the denied call is recorded too")?;

        self.explain_denial(narrator).await?;
        let Some(access) = history.accesses.first() else {
            return narrator.check(false, "there is a record to prove");
        };
        let place = self.index_of(access.node_id).await?;
        self.clients[place].checkpoint(access.node_id).await?;
        let proof = self.clients[place].prove_inclusion(access.node_id, access.position).await?;
        let hashes = proof.path.len();
        let included = audit::is_included(&proof, access.node_id, access.position);
        narrator.check(
            included,
            &format!("{hashes} hashes prove that the newest of these records is in the log that its node has signed"),
        )
    }

    /// A bank requests more than its permissions allow, and the cluster explains the denial.
    async fn explain_denial(&self, narrator: &mut Narrator) -> Result<(), Failure> {
        let operator = &self.clients[0];
        let verify = |attribute: Attribute| VerifyPermission { attribute: attribute.into(), weakest: 0 };
        let policy = AccessPolicy {
            name: "know-your-customer".to_owned(),
            law: "law 14/2022/QH15 article 10".to_owned(),
            purposes: vec!["know-your-customer".to_owned()],
            legal_bases: vec![LegalBasis::Law.into()],
            verify: vec![verify(Attribute::FullName), verify(Attribute::BirthDate)],
            operations: vec![Operation::Report.into()],
            require_living: true,
            ..AccessPolicy::default()
        };
        let policies = vec![policy.name.clone()];
        operator.put_policy(policy).await?;
        operator.put_agency(Agency { agency_id: BANK.to_owned(), policies, ..Agency::default() }).await?;

        let bank = self.as_bank()?;
        let (her, _) = self.written.first().cloned().expect("it was written before");
        let asked = [PersonField::PermanentResidence];
        let denied = bank.read_attributes(her, &asked, ReadOptions::default()).await.err();
        let explanation = bank
            .explain(ExplainRequest {
                context: Some(bank.context()),
                read: asked.map(Into::into).to_vec(),
                verify: vec![verify(Attribute::FullName)],
                ..ExplainRequest::default()
            })
            .await?;
        narrator.say(&policy::explanation_text(&explanation))?;
        let same = denied.is_some_and(|error| error.reason() == explanation.reason());
        narrator.check(
            same && !explanation.permitted && explanation.reason() == ErrorReason::AttributeNotPermitted,
            "a bank that may verify a name is denied the address, with the reason",
        )
    }

    /// Returns the bank's client for a provincial node.
    pub(super) fn as_bank(&self) -> Result<Client, Failure> {
        self.as_holder(&Principal::agency(BANK), "know-your-customer")
    }

    /// Returns a client for a provincial node that has the certificate of an agency or an officer.
    pub(super) fn as_holder(&self, holder: &Principal, purpose: &str) -> Result<Client, Failure> {
        let folder = self.issuer.client(holder).map_err(Failure::fault)?;
        let tls = Certificates::load(&folder).map_err(Failure::fault)?;
        let options = ClientOptions {
            certificates: Certificates { agency: Some(tls), ..Certificates::default() },
            agency_id: holder.agency_id().unwrap_or_default().to_owned(),
            purpose: purpose.to_owned(),
            legal_basis: LegalBasis::Law,
            ..ClientOptions::default()
        };
        Ok(Client::connect(vec![self.fleet.nodes[PROVINCES[0]].client_address()], options)?)
    }

    /// Returns a client for one node that presents an operator's certificate in place of an agency's.
    fn as_operator(&self, place: usize) -> Result<Client, Failure> {
        let agency = self.fleet.certificates.operator.clone();
        let certificates = Certificates { agency, ..Certificates::default() };
        let options = ClientOptions { certificates, ..ClientOptions::default() };
        Ok(Client::connect(vec![self.fleet.nodes[place].client_address()], options)?)
    }

    /// The index of the node with this id.
    async fn index_of(&self, node_id: u64) -> Result<usize, Failure> {
        let nodes = self.clients[0].status(false).await?.nodes;
        let members = nodes.into_iter().filter_map(|node| node.member);
        let name = members.filter(|member| member.node_id == node_id).map(|member| member.name).next();
        let place = name.and_then(|name| self.fleet.nodes.iter().position(|node| node.name() == name));
        place.ok_or_else(|| Failure::Fault(format!("node {node_id} answered but is not a member")))
    }

    /// Requests a signed receipt and verifies it offline with `dancu receipt verify`, and also with the program `outside` if
    /// given.
    pub async fn receipt(&mut self, narrator: &mut Narrator, outside: Option<&Path>) -> Result<(), Failure> {
        narrator.step("A response is saved as a receipt, and checked without the cluster")?;
        let (her, record) = self.written.first().cloned().expect("it was written before");
        let given = record.birth_name.map(|name| name.given).unwrap_or_default();
        let claims = vec![claim(Attribute::GivenName, ClaimValue::Text(given))];
        let subject = Subject { key: Some(her), claims, ..Subject::default() };
        let answer = self.clients[PROVINCES[0]].verify_with_receipt(subject, ReadOptions::default()).await?;
        let signed = answer.receipt.unwrap_or_default();
        // Use absolute paths, because the verifiers may run in another working directory.
        let folder = std::path::absolute(&self.folder).map_err(Failure::fault)?;
        let (file, keys) = (folder.join("receipt"), folder.join("jwks.json"));
        receipt::write(&file, &signed)?;
        let http = self.fleet.nodes[0].config().http_listen.map(|address| address.to_string());
        let set = fetch::get(&http.unwrap_or_default(), receipt::KEYS_PATH).await;
        let set = set.map_err(|e| Failure::Unavailable(format!("no keys: {e}")))?;
        std::fs::write(&keys, set).map_err(|e| failure::file_failure("write", &keys, &e))?;

        let checked = verify_with_dancu(&file, &keys)?;
        narrator.say(&indented(&checked.1))?;
        let text = "the province's receipt is genuine, by the keys that a central node shows";
        narrator.check(checked.0, text)?;

        let edited = folder.join("receipt-edited");
        let flipped = match signed.jws.strip_suffix('A') {
            Some(rest) => format!("{rest}Q"),
            None => format!("{}A", &signed.jws[..signed.jws.len().saturating_sub(1)]),
        };
        std::fs::write(&edited, flipped).map_err(|e| failure::file_failure("write", &edited, &e))?;
        narrator.check(!verify_with_dancu(&edited, &keys)?.0, "with one letter changed it is not")?;

        let Some(outside) = outside else { return Ok(()) };
        let mut check = Command::new(outside);
        let (genuine, said) = run(check.arg(&file).arg(&keys))?;
        narrator.say(&indented(&said))?;
        narrator.check(genuine, "an independent JOSE library (Python) confirms it")
    }

    /// Kills the leader under load, waits for the next acknowledged write, and restarts the node.
    pub async fn kill_leader(&mut self, narrator: &mut Narrator, load: &Load) -> Result<(), Failure> {
        narrator.step("The leader is killed (kill -9) while eight writers write")?;
        load.advance(500, TIMEOUT).await;
        let victim = self.leader().await?;
        let name = self.fleet.nodes[victim].name().to_owned();
        let before = load.acknowledged();
        self.fleet.nodes[victim].kill().map_err(Failure::fault)?;
        let killed = tokio::time::Instant::now();
        let Some(gap) = load.next_after(killed, TIMEOUT).await else {
            return narrator
                .check(false, &format!("{name} was killed and no write was acknowledged after it"));
        };
        let milliseconds = u64::try_from(gap.as_millis()).unwrap_or(u64::MAX);
        narrator.say(&format!(
            "   {name} was the leader and was killed after {} writes",
            grouped(before as u64)
        ))?;
        self.report.insert("leader_loss_to_next_acknowledged_write_ms".to_owned(), json!(milliseconds));
        narrator.check(true, &format!("{milliseconds} ms to the next acknowledged write"))?;
        let flowing = load.advance(500, TIMEOUT).await;
        self.fleet.nodes[victim].start().map_err(Failure::fault)?;
        self.fleet.nodes[victim].wait_serving(TIMEOUT).map_err(Failure::fault)?;
        bootstrap::ready(&self.clients[victim], TIMEOUT).await?;
        narrator.check(flowing, &format!("writes continue, and {name} is back in the cluster"))
    }

    /// Adds another province to the running cluster.
    pub async fn add_province(&mut self, narrator: &mut Narrator, load: &Load) -> Result<(), Failure> {
        narrator.step("A province is added to the running cluster")?;
        let begun = Instant::now();
        let place = self.fleet.spawn("gia-lai", Role::Provincial).map_err(Failure::fault)?;
        let node = &mut self.fleet.nodes[place];
        node.wait_serving(TIMEOUT).map_err(Failure::fault)?;
        let client = bootstrap::only(&node.client_address(), &self.fleet.certificates)?;
        let member = bootstrap::add(&self.clients[PROVINCES[0]], &node.peer_address(), TIMEOUT).await?;
        bootstrap::ready(&client, TIMEOUT).await?;
        let (key, person) = self.written.first().expect("it was written before");
        let answer = client.read(key.clone(), ReadOptions::default()).await?;
        let caught_up = begun.elapsed();
        let same = answer.person.and_then(|p| p.birth_name) == person.birth_name;
        self.clients.push(client);
        self.report.insert("province_added_ms".to_owned(), json!(caught_up.as_millis()));
        let flowing = load.advance(100, TIMEOUT).await;
        let took = caught_up.as_secs_f64();
        let id = member.node_id;
        narrator.check(
            same && flowing,
            &format!("gia-lai is node {id} and serves linearizable reads after {took:.1} s"),
        )
    }

    /// Reads all acknowledged writes back at every node.
    pub async fn read_back(&mut self, narrator: &mut Narrator, acks: &[Ack]) -> Result<(), Failure> {
        narrator.step("Everything that was acknowledged is read back at every node")?;
        let mut all: Vec<ReadBack> = Vec::new();
        for (node, client) in self.fleet.nodes.iter().zip(&self.clients) {
            let (population, count) = self.population.as_ref().expect("people were imported");
            let imported = (0..*count).map(|index| {
                let person = normalised(population.person(index));
                (by_personal_id(&person), person)
            });
            let expected = imported.chain(self.written.iter().cloned()).chain(acks.iter().map(Ack::expected));
            let held = read_back(client, expected).await?;
            let (acknowledged, found) = (grouped(held.acknowledged), grouped(held.found));
            let counts = format!(
                "acknowledged {acknowledged}, found {found}, lost {}, doubled {}",
                held.lost(),
                held.doubled()
            );
            let text = format!("{:<10} {counts} · state {}", node.name(), &held.sha256[..16]);
            narrator.check(held.lost() == 0 && held.doubled() == 0, &text)?;
            all.push(held);
        }
        let equal = all.windows(2).all(|pair| pair[0] == pair[1]);
        let first = &all[0];
        self.report.insert("acknowledged".to_owned(), json!(first.acknowledged));
        self.report.insert("found_at_every_node".to_owned(), json!(all.iter().map(|held| held.found).min()));
        self.report.insert("lost".to_owned(), json!(all.iter().map(ReadBack::lost).max()));
        self.report.insert("doubled".to_owned(), json!(all.iter().map(ReadBack::doubled).max()));
        self.report.insert("state_sha256".to_owned(), json!(first.sha256));
        narrator.check(
            equal,
            &format!("equal state hashes at all {} nodes, revision {}", all.len(), first.revision),
        )
    }
}

/// Normalizes a person to NFC, as the import does.
fn normalised(mut person: Person) -> Person {
    normalise(&mut person);
    person
}

fn by_personal_id(person: &Person) -> PersonKey {
    Key::PersonalId(person.personal_id.clone()).into()
}

fn given_name_patch(key: &PersonKey, name: &PersonName) -> PatchPerson {
    PatchPerson {
        key: Some(key.clone()),
        person: Some(Person { birth_name: Some(name.clone()), ..Person::default() }),
        update_mask: Some(prost_types::FieldMask { paths: vec!["birth_name.given".to_owned()] }),
        expected_record_revision: 0,
    }
}

/// Runs `dancu receipt verify` in a separate process that gets only the receipt and the key set.
fn verify_with_dancu(file: &PathBuf, keys: &PathBuf) -> Result<(bool, String), Failure> {
    let program = std::env::current_exe().map_err(Failure::fault)?;
    run(Command::new(program).args(["receipt", "verify"]).arg(file).arg("--keys").arg(keys))
}

/// Runs a program, and returns whether it succeeded and what it printed.
fn run(command: &mut Command) -> Result<(bool, String), Failure> {
    let output = command.stdin(Stdio::null()).output().map_err(Failure::fault)?;
    let text = [output.stdout, output.stderr].concat();
    Ok((output.status.success(), String::from_utf8_lossy(&text).trim_end().to_owned()))
}

fn indented(text: &str) -> String {
    text.lines().map(|line| format!("   {line}")).collect::<Vec<_>>().join("\n")
}
