//! Builds the table of performance goals. Each row compares a goal with the median results, or marks the goal as not measured.

use serde_json::{Map, Value, json};

use super::comparison::note;
use super::guards;
use super::sample::{Results, Sample, System, Work};

/// A goal and its result.
pub struct Row {
    /// The goal.
    pub goal: String,
    /// dancu's result.
    pub figure: String,
    /// The baseline for comparison.
    pub baseline: String,
    /// The ratio of the two, with its goal.
    pub ratio: String,
    /// Whether the goal is met; `None` if there is none, or it was not measured.
    pub met: Option<bool>,
}

impl Row {
    /// A result with an absolute goal. `beside` adds details.
    pub fn bounded(name: &str, (value, unit): (f64, Unit), bound: Bound, beside: String) -> Self {
        Self {
            goal: format!("{name}: {}", bound.within(unit)),
            figure: unit.text(value),
            baseline: beside,
            ratio: String::new(),
            met: Some(bound.holds(value)),
        }
    }

    /// A result without a goal.
    pub fn plain(name: &str, (value, unit): (f64, Unit), beside: String) -> Self {
        Self { goal: name.to_owned(), figure: unit.text(value), ..nothing(&beside) }
    }

    /// A result relative to a baseline. There is no ratio if the baseline is 0.
    pub fn compared(name: &str, (value, beside): (f64, f64), unit: Unit, bound: Bound) -> Self {
        let ratio = (beside > 0.0).then(|| value / beside);
        Self {
            goal: format!("{name}: {} x", bound.text()),
            figure: unit.text(value),
            baseline: unit.text(beside),
            ratio: ratio.map_or_else(String::new, |ratio| format!("{ratio:.2}")),
            met: ratio.map(|ratio| bound.holds(ratio)),
        }
    }

    /// As JSON.
    pub fn json(&self) -> Value {
        json!({
            "goal": self.goal,
            "figure": self.figure,
            "yardstick": self.baseline,
            "ratio": self.ratio,
            "met": self.met,
        })
    }

    /// As cells of a table.
    pub fn cells(&self) -> Vec<String> {
        let met = match self.met {
            Some(true) => "met",
            Some(false) => "NOT MET",
            None => "-",
        };
        let [goal, figure] = [&self.goal, &self.figure].map(String::clone);
        vec![goal, figure, self.baseline.clone(), self.ratio.clone(), met.to_owned()]
    }
}

/// The rows and raw results of one measurement, or why it failed.
pub type Measurement = Result<(Vec<Row>, Value), String>;

/// The results of several measurements.
#[derive(Default)]
pub struct Outcome {
    /// The goals.
    pub rows: Vec<Row>,
    /// The raw results.
    pub figures: Map<String, Value>,
    /// Failed measurements.
    pub troubles: Vec<String>,
}

impl Outcome {
    /// Adds and prints the result of one measurement.
    pub fn add(&mut self, what: &str, found: Measurement) {
        match found {
            Ok((rows, figures)) => {
                for row in &rows {
                    note(&format!("{}: {} {} {}", row.goal, row.figure, row.baseline, row.ratio));
                }
                self.rows.extend(rows);
                self.figures.insert(what.to_owned(), figures);
            }
            Err(why) => {
                note(&format!("{what} FAILED: {why}"));
                self.troubles.push(format!("{what}: {why}"));
            }
        }
    }
}

/// Selects one statistic from a sample.
type Figure = fn(&Sample) -> Option<f64>;

/// The bound on a result or ratio.
#[derive(Clone, Copy)]
pub enum Bound {
    /// `>=`
    AtLeast(f64),
    /// `<=`
    AtMost(f64),
}

impl Bound {
    fn holds(self, value: f64) -> bool {
        match self {
            Self::AtLeast(least) => value >= least,
            Self::AtMost(most) => value <= most,
        }
    }

    fn text(self) -> String {
        match self {
            Self::AtLeast(least) => format!(">= {least}"),
            Self::AtMost(most) => format!("<= {most}"),
        }
    }

    fn within(self, unit: Unit) -> String {
        match self {
            Self::AtLeast(least) => format!(">= {}", unit.text(least)),
            Self::AtMost(most) => format!("<= {}", unit.text(most)),
        }
    }
}

/// The unit in which a result is displayed.
#[derive(Clone, Copy)]
pub enum Unit {
    /// From operations per second.
    PerSecond,
    /// From seconds.
    Seconds,
    /// From microseconds.
    Milliseconds,
    /// From microseconds.
    Microseconds,
    /// From bytes.
    Megabytes,
    /// From bytes per second.
    MegabytesPerSecond,
    /// A plain number.
    Number,
}

impl Unit {
    fn text(self, value: f64) -> String {
        match self {
            Self::PerSecond if value >= 10_000.0 => format!("{:.1}k/s", value / 1e3),
            Self::PerSecond => format!("{value:.0}/s"),
            Self::Seconds => format!("{value:.1} s"),
            Self::Milliseconds => format!("{:.2} ms", value / 1e3),
            Self::Microseconds => format!("{value:.1} us"),
            Self::Megabytes => format!("{:.0} MB", value / 1e6),
            Self::MegabytesPerSecond => format!("{:.0} MB/s", value / 1e6),
            Self::Number if value >= 100.0 => format!("{value:.0}"),
            Self::Number => format!("{value:.2}"),
        }
    }
}

const RATE: Figure = |sample| Some(sample.per_s);
const P50: Figure = |sample| sample.p50_us;
const P99: Figure = |sample| sample.p99_us;
const CPU: Figure = |sample| sample.cpu_us;
const LEADER_CPU: Figure = |sample| sample.leader_cpu_us;

/// All goals with their results.
pub fn rows(results: &Results) -> Vec<Row> {
    let goals = Goals(results);
    let mut rows = goals.reads();
    rows.extend(goals.writes());
    rows.extend(goals.costs());
    rows.extend(NOT_MEASURED.map(|goal| Row { goal: goal.to_owned(), ..nothing("by --grown") }));
    rows
}

/// The share of throughput that remains with mutual TLS, permissions, the audit trail and encryption at rest.
pub fn guards(results: &Results) -> Vec<Row> {
    let row = |(work, clients): (Work, u32)| {
        let (name, least) = match work {
            Work::BatchRead => ("BatchVerify, 64 in a call", 0.7),
            _ => ("Verify", 0.85),
        };
        let name = format!("{name}, {clients} clients, all guards on against off");
        paired(results, &name, work, (System::Guarded, System::Dancu), least)
    };
    guards::WORKS.map(row).into()
}

/// The throughput of one system as a share of another's, computed from adjacent turns.
pub fn paired(results: &Results, name: &str, work: Work, (one, other): (System, System), least: f64) -> Row {
    let rate = |system| results.median(system, work).map(|sample| sample.per_s);
    match rate(one).zip(rate(other)).zip(results.ratio(work, one, other)) {
        Some((rates, (ratio, error))) => Row {
            ratio: format!("{ratio:.2} ± {error:.2}"),
            met: Some(ratio >= least),
            ..Row::compared(name, rates, Unit::PerSecond, Bound::AtLeast(least))
        },
        None => Row { goal: format!("{name}: >= {least} x"), ..nothing("") },
    }
}

/// Goals that need 10,000,000 people.
const NOT_MEASURED: [&str; 4] = [
    "memory for the projection <= 100 bytes a person",
    "restart with 10,000,000 people <= 5 s",
    "learner joining with 10,000,000 people >= 200 MB/s",
    "verify latency at 10,000,000 people <= 1.3 x that at 100,000",
];

/// How many people an import must have to count as sustained.
const SUSTAINED: f64 = 1_000_000.0;

fn nothing(why: &str) -> Row {
    Row {
        goal: String::new(),
        figure: "not measured".to_owned(),
        baseline: why.to_owned(),
        ratio: String::new(),
        met: None,
    }
}

struct Goals<'a>(&'a Results);

impl Goals<'_> {
    fn reads(&self) -> Vec<Row> {
        use System::{Ceiling, Dancu, Etcd, Postgres};
        use Unit::{Milliseconds, PerSecond};
        use Work::{BatchRead, Read, ReadAtLeader, ReadAtLearner, ReadBesideWrites, StreamRead};
        let mut rows = Vec::new();
        for (clients, least) in [(256, Bound::AtLeast(3.5)), (64, Bound::AtLeast(2.0))] {
            let (name, work) = (format!("Verify, {clients} clients"), Read(clients));
            let slowest = format!("{name}, p99");
            rows.push(self.ratio(&name, (work, RATE, PerSecond), (Etcd, work), least));
            rows.push(self.ratio(&slowest, (work, P99, Milliseconds), (Etcd, work), Bound::AtMost(0.4)));
            rows.push(self.ratio(&name, (work, RATE, PerSecond), (Ceiling, work), Bound::AtLeast(0.85)));
        }
        let one = (Read(1), P50, Milliseconds);
        rows.push(self.ratio("Verify, 1 client, p50", one, (Etcd, Read(1)), Bound::AtMost(0.7)));
        for (name, work) in [("BatchVerify, 64 in a call", BatchRead), ("VerifyStream", StreamRead)] {
            let rate = (work, RATE, PerSecond);
            rows.push(self.ratio(name, rate, (Etcd, Read(256)), Bound::AtLeast(20.0)));
            rows.push(self.ratio(name, rate, (Postgres, Read(64)), Bound::AtLeast(5.0)));
        }
        let (name, rate) = ("Verify at a learner against at the leader", (ReadAtLearner, RATE, PerSecond));
        rows.push(self.ratio(name, rate, (Dancu, ReadAtLeader), Bound::AtLeast(0.9)));
        for (quantile, figure, most) in [("p50", P50, 2_000.0), ("p99", P99, 10_000.0)] {
            let name = format!("5,000 verify/s beside 200 writes/s, {quantile}");
            rows.push(self.value(&name, (ReadBesideWrites, figure, Milliseconds), Bound::AtMost(most)));
        }
        rows
    }

    fn writes(&self) -> Vec<Row> {
        use System::{Etcd, Guarded, Postgres};
        use Work::Write;
        let guarded = "PatchPerson, 256 clients, with all guards";
        let (many, rate) = ("PatchPerson, 256 clients", (Write(256), RATE, Unit::PerSecond));
        let (one, p50) = ("PatchPerson, 1 client, p50", (Write(1), P50, Unit::Milliseconds));
        vec![
            self.ratio(many, rate, (Etcd, Write(256)), Bound::AtLeast(2.0)),
            self.ratio_of(Guarded, guarded, rate, (Etcd, Write(256)), Bound::AtLeast(1.2)),
            self.ratio(many, rate, (Postgres, Write(64)), Bound::AtLeast(2.0)),
            self.ratio(one, p50, (Etcd, Write(1)), Bound::AtMost(1.0)),
            self.import(),
        ]
    }

    fn costs(&self) -> Vec<Row> {
        use Unit::Microseconds;
        use Work::{Read, ReadAtLearner, Write};
        let (read, write) = ("server CPU a verify, 256 clients", "server CPU a write, 256 clients");
        let learner = "leader CPU a verify at a learner";
        vec![
            self.value(read, (Read(256), CPU, Microseconds), Bound::AtMost(20.0)),
            self.value(write, (Write(256), CPU, Microseconds), Bound::AtMost(45.0)),
            self.value(learner, (ReadAtLearner, LEADER_CPU, Microseconds), Bound::AtMost(1.0)),
            self.learners(),
            self.memory(),
        ]
    }

    /// The ratio of dancu's result to another system's.
    fn ratio(&self, name: &str, what: (Work, Figure, Unit), other: (System, Work), bound: Bound) -> Row {
        self.ratio_of(System::Dancu, name, what, other, bound)
    }

    fn ratio_of(
        &self,
        own: System,
        name: &str,
        (work, figure, unit): (Work, Figure, Unit),
        (other, other_work): (System, Work),
        bound: Bound,
    ) -> Row {
        let by = if other == System::Dancu { String::new() } else { format!(" of {}'s", other.name()) };
        let goal = format!("{name}: {} x{by}", bound.text());
        let own = self.0.median(own, work).as_ref().and_then(figure);
        let beside = self.0.median(other, other_work).as_ref().and_then(figure);
        let shown = |value: Option<f64>| value.map_or_else(|| "not measured".to_owned(), |v| unit.text(v));
        let ratio = own.zip(beside).filter(|(_, beside)| *beside > 0.0).map(|(own, beside)| own / beside);
        Row {
            goal,
            figure: shown(own),
            baseline: shown(beside),
            ratio: ratio.map_or_else(String::new, |ratio| format!("{ratio:.2}")),
            met: ratio.map(|ratio| bound.holds(ratio)),
        }
    }

    /// A result for dancu alone.
    fn value(&self, name: &str, (work, figure, unit): (Work, Figure, Unit), bound: Bound) -> Row {
        let found = self.0.median(System::Dancu, work).as_ref().and_then(figure);
        // etcd's result for the same workload, for comparison.
        let etcd = self.0.median(System::Etcd, work).as_ref().and_then(figure);
        let beside = etcd.map_or_else(String::new, |value| format!("{} (etcd)", unit.text(value)));
        match found {
            None => Row { goal: format!("{name}: {}", bound.within(unit)), ..nothing("") },
            Some(value) => Row {
                ratio: etcd.map_or_else(String::new, |etcd| format!("{:.2}", value / etcd)),
                ..Row::bounded(name, (value, unit), bound, beside)
            },
        }
    }

    fn import(&self) -> Row {
        let goal = "import into three nodes: >= 50k people/s over 1,000,000".to_owned();
        let Some(found) = self.0.median(System::Dancu, Work::Import) else {
            return Row { goal, ..nothing("") };
        };
        let enough = found.operations >= SUSTAINED;
        let met = enough.then_some(found.per_s >= 50_000.0);
        let over = format!("over {} people", found.operations);
        Row { goal, figure: Unit::PerSecond.text(found.per_s), baseline: over, ratio: String::new(), met }
    }

    fn memory(&self) -> Row {
        let goal = "memory of a node with 1,000,000 people: <= 400 MB".to_owned();
        let found = self.0.median(System::Dancu, Work::Import);
        let found = found.filter(|sample| sample.operations >= SUSTAINED).and_then(|s| s.resident_bytes);
        let Some(bytes) = found else { return Row { goal, ..nothing("only without --quick") } };
        let met = Some(bytes <= 400e6);
        let (baseline, ratio) = ("after the import".to_owned(), String::new());
        Row { goal, figure: Unit::Megabytes.text(bytes), baseline, ratio, met }
    }

    /// The cost that each additional learner adds to a write at the leader.
    fn learners(&self) -> Row {
        let goal = "leader CPU a write (batched) added by each of 8 learners: <= 2.0 us".to_owned();
        let cpu = |learners| {
            self.0.median(System::Dancu, Work::BatchWrite(learners)).and_then(|sample| sample.leader_cpu_us)
        };
        let Some((few, many)) = cpu(1).zip(cpu(8)) else {
            return Row { goal, ..nothing("only without --quick") };
        };
        let each = (many - few) / 7.0;
        let baseline = format!("{few:.1} us with 1, {many:.1} us with 8");
        let (figure, met) = (Unit::Microseconds.text(each), Some(each <= 2.0));
        Row { goal, figure, baseline, ratio: String::new(), met }
    }
}
