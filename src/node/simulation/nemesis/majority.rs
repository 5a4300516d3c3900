//! Heals one majority of the voters, and keeps everything else faulty. See `progress`.

use std::collections::BTreeMap;
use std::time::Duration;

use dancu_runtime::config::Role;
use dancu_testkit::simulated::{Effect, set_delays};
use rand::RngExt as _;
use rand::seq::SliceRandom as _;
use turmoil::Sim;

use super::{Active, Image, Nemesis, Undo};
use crate::simulation::progress::LATEST_FAULT;
use crate::simulation::swarm::pick;

/// Which calls of a voter outside the majority get a further fault.
#[derive(Clone, Copy, Debug)]
enum Impaired {
    None,
    Outgoing,
    Incoming,
    Random,
}

impl Nemesis {
    /// Heals the hosts of a random majority and the links among them. All other faults last until
    /// [`Nemesis::heal_all`], and the links of the other voters get new ones.
    pub fn heal_majority(&mut self, sim: &mut Sim<'_>, now: Duration) {
        let (majority, others) = self.draw_majority();
        tracing::info!(?majority, "healing a majority");

        set_delays(BTreeMap::new());
        let addresses: Vec<_> = majority.iter().map(|host| sim.lookup(self.name(*host))).collect();
        self.links.heal_within(&addresses);
        for Active { undo, until } in std::mem::take(&mut self.active) {
            let (inside, outside) = undo.split(&majority);
            self.undo(sim, inside, now);
            self.active.push(Active { undo: outside, until });
        }

        for other in others {
            self.impair_calls(sim, other, &majority, now);
        }
    }

    /// Injects the faults that [`Nemesis::heal_majority`] has scheduled, as they become due.
    pub fn inject_scheduled(&mut self, now: Duration) {
        self.links.begin_scheduled(now);
    }

    /// Divides the central hosts into a majority and the rest. A leader in the rest can do the most harm.
    fn draw_majority(&mut self) -> (Vec<usize>, Vec<usize>) {
        let hosts = self.cluster.hosts();
        let mut central: Vec<_> =
            (0..hosts.len()).filter(|host| hosts[*host].role == Role::Central).collect();
        let unable_to_vote = match self.image {
            Some(Image::PutBack(host, _) | Image::Damaged(host, _)) => Some(host),
            Some(Image::Kept(..)) | None => self.last_replaced,
        };
        let avoided = self.cluster.leader().filter(|_| self.random.random());

        central.shuffle(&mut self.random);
        central.sort_by_key(|host| (Some(*host) == unable_to_vote, Some(*host) == avoided));
        let others = central.split_off(central.len() / 2 + 1);
        (central, others)
    }

    /// Schedules faults for the links between a host and the majority. Each begins at its own time, so
    /// that the voters' logs may differ when the last link fails.
    fn impair_calls(&mut self, sim: &Sim<'_>, host: usize, majority: &[usize], now: Duration) {
        let impaired = pick(
            &mut self.random,
            [Impaired::None, Impaired::Outgoing, Impaired::Incoming, Impaired::Random],
        );
        // A firewall rule has the same effect on every link.
        let common_effect = self.random.random::<bool>().then(|| self.draw_effect());

        for link in majority.iter().flat_map(|voter| [(host, *voter), (*voter, host)]) {
            let is_impaired = match impaired {
                Impaired::None => false,
                Impaired::Outgoing => link.0 == host,
                Impaired::Incoming => link.1 == host,
                Impaired::Random => self.random.random(),
            };
            if is_impaired {
                let effect = common_effect.unwrap_or_else(|| self.draw_effect());
                let delay = self.random.random_range(Duration::ZERO..LATEST_FAULT);
                tracing::info!(?link, ?effect, ?delay, "scheduled");
                self.links.schedule(self.link_fault(sim, link, effect), now + delay);
            }
        }
    }

    fn draw_effect(&mut self) -> Effect {
        let trickle = Effect::Trickle(Duration::from_millis(self.random.random_range(5..200)));
        pick(&mut self.random, [Effect::Reset, Effect::ClogRequests, Effect::ClogResponses, trickle])
    }
}

impl Undo {
    /// Separates what heals these hosts and the links among them from the rest.
    fn split(self, hosts: &[usize]) -> (Self, Self) {
        match self {
            Self::Restart(stopped) => {
                let (inside, outside) = stopped.into_iter().partition(|host| hosts.contains(host));
                (Self::Restart(inside), Self::Restart(outside))
            }
            Self::Links(pairs) => {
                let (inside, outside) =
                    pairs.into_iter().partition(|(a, b)| hosts.contains(a) && hosts.contains(b));
                (Self::Links(inside), Self::Links(outside))
            }
            Self::Latency(host) | Self::ReleaseRequests(host, _) | Self::EndGrayFault(host, _)
                if hosts.contains(&host) =>
            {
                (self, Self::Nothing)
            }
            _ => (Self::Nothing, self),
        }
    }
}
