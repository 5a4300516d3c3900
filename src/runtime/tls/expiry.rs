//! Tracks when a listener's certificate and CA expire, and logs daily reminders as the time approaches.

use std::fmt;

use super::{Tls, TrustDomain, files};
use crate::metrics::{ListenerLabels, Metrics};

const DAY: u64 = 86_400;
/// How long before a certificate expires the reminders begin, in seconds.
const CERTIFICATE_NOTICE: u64 = 30 * DAY;
/// How long before a CA expires the reminders begin. This is longer, because all its certificates must be replaced with it.
const CA_NOTICE: u64 = 180 * DAY;

/// The expiry of a listener's certificates, in seconds since 1970-01-01T00:00:00Z.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Ends {
    pub certificate: u64,
    /// The expiry of the issuing CA. Clients that verify the CA reject the certificate after this time.
    pub authority: u64,
}

/// A reminder for operators.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Notice {
    /// The certificate expires soon.
    Soon(String),
    /// The certificate has expired.
    Ended(String),
}

impl fmt::Display for Notice {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (Self::Soon(text) | Self::Ended(text)) = self;
        f.write_str(text)
    }
}

/// What expires at a listener.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Expiring {
    Certificate,
    /// The CA that issued the certificate.
    Authority,
}

impl Ends {
    /// Returns what has expired at `now` or will expire soon, with its expiry in seconds since 1970-01-01T00:00:00Z.
    pub fn due(self, now: u64) -> impl Iterator<Item = (Expiring, u64)> {
        let all = [
            (Expiring::Certificate, self.certificate, CERTIFICATE_NOTICE),
            (Expiring::Authority, self.authority, CA_NOTICE),
        ];
        all.into_iter().filter(move |(_, ends, soon)| *ends <= now + soon).map(|(what, ends, _)| (what, ends))
    }

    /// The reminders due at the time `now`, in seconds since 1970-01-01T00:00:00Z.
    pub fn notices(self, circle: TrustDomain, now: u64) -> Vec<Notice> {
        let (listener, who) = match circle {
            TrustDomain::Peers => ("other nodes", "no other node can connect"),
            TrustDomain::Clients => ("clients", "no client can connect"),
        };
        let renew = "issue a new one with `dancu certs renew` and copy it to the node, which reads it without a restart";
        let replace =
            "replace it with `dancu certs replace-authority`; none of its certificates is valid longer";
        let about = |(expiring, ends): (Expiring, u64)| {
            let (what, effect, mend) = match expiring {
                Expiring::Certificate => (format!("the certificate for {listener}"), who, renew),
                Expiring::Authority => (
                    format!("the authority of the certificate for {listener}"),
                    "clients that verify it refuse the node",
                    replace,
                ),
            };
            let date = files::date(ends);
            if ends <= now {
                Notice::Ended(format!("{what} expired on {date}: {effect}; {mend}"))
            } else {
                Notice::Soon(format!("{what} expires on {date}, {}: {mend}", left(ends - now)))
            }
        };
        self.due(now).map(about).collect()
    }
}

/// Formats a remaining time in a suitable unit.
pub fn left(seconds: u64) -> String {
    match seconds {
        0..60 => format!("in {seconds} s"),
        60..7200 => format!("in {} minutes", seconds / 60),
        7200..172_800 => format!("in {} hours", seconds / 3600),
        _ => format!("in {} days", seconds / DAY),
    }
}

/// Repeats reminders daily, and when they change.
#[derive(Debug, Default)]
pub(super) struct Reminder {
    /// The time of the last reminder, the expiry times it was about, and how many of them had passed.
    last_logged: Option<(u64, Ends, usize)>,
}

impl Reminder {
    /// The reminders due at the time `now`.
    fn due(&mut self, ends: Ends, circle: TrustDomain, now: u64) -> Vec<Notice> {
        let passed = [ends.certificate, ends.authority].into_iter().filter(|end| *end <= now).count();
        let is_logged = |(at, about, before): (u64, Ends, usize)| {
            about == ends && before == passed && now.saturating_sub(at) < DAY
        };
        if self.last_logged.is_some_and(is_logged) {
            return Vec::new();
        }
        self.last_logged = Some((now, ends, passed));
        ends.notices(circle, now)
    }
}

impl Tls {
    /// The expiry times of the certificate and of its CA.
    pub fn ends(&self) -> Ends {
        self.current().ends
    }

    /// Writes reminders to the log and the expiry times to the metrics.
    pub(super) fn remind(&self, reminder: &mut Reminder, circle: TrustDomain, metrics: &Metrics) {
        let (current, labels) = (self.current(), ListenerLabels { listener: circle.name() });
        metrics.certificate_expires_seconds.get_or_create(&labels).set(current.ends.certificate);
        metrics.authority_expires_seconds.get_or_create(&labels).set(current.ends.authority);
        metrics.authorities.get_or_create(&labels).set(current.authorities);
        for notice in reminder.due(current.ends, circle, files::now()) {
            match notice {
                Notice::Soon(text) => tracing::warn!("{text}"),
                Notice::Ended(text) => tracing::error!("{text}"),
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_800_000_000;

    fn ends(certificate: u64, authority: u64) -> Ends {
        Ends { certificate: NOW + certificate, authority: NOW + authority }
    }

    #[test]
    fn expiry_is_announced_weeks_before() {
        let far = ends(CERTIFICATE_NOTICE + 1, CA_NOTICE + 1);
        assert_eq!(far.notices(TrustDomain::Clients, NOW), []);
        let [Notice::Soon(certificate), Notice::Soon(authority)] =
            &far.notices(TrustDomain::Clients, NOW + DAY)[..]
        else {
            panic!("both end soon");
        };
        assert!(
            certificate.contains("for clients expires on 2027-02-14T08:00:01Z, in 29 days"),
            "{certificate}"
        );
        assert!(authority.contains("authority") && authority.contains("replace-authority"), "{authority}");
        let [Notice::Ended(ended), Notice::Soon(_)] =
            &far.notices(TrustDomain::Peers, NOW + CERTIFICATE_NOTICE + 1)[..]
        else {
            panic!("the certificate has expired");
        };
        assert!(ended.contains("expired on 2027-02-14T08:00:01Z: no other node can connect"), "{ended}");
    }

    #[test]
    fn reminders_come_at_the_start_daily_and_at_expiry() {
        let mut reminder = Reminder::default();
        let mut due = |ends, now| reminder.due(ends, TrustDomain::Clients, now).len();
        let soon = ends(2 * DAY + 100, CA_NOTICE + 9 * DAY);
        assert_eq!(due(soon, NOW), 1);
        assert_eq!(due(soon, NOW + DAY - 1), 0);
        assert_eq!(due(soon, NOW + DAY), 1);
        assert_eq!(due(soon, NOW + 2 * DAY), 1);
        assert_eq!(due(soon, NOW + 2 * DAY + 99), 0);
        assert_eq!(due(soon, NOW + 2 * DAY + 100), 1, "it has ended");
        assert_eq!(due(soon, NOW + 2 * DAY + 101), 0);
        assert_eq!(due(ends(90 * DAY, CA_NOTICE + 9 * DAY), NOW + 2 * DAY + 102), 0, "it was renewed");
    }

    #[test]
    fn remaining_time_has_a_suitable_unit() {
        for (seconds, text) in
            [(59, "in 59 s"), (3600, "in 60 minutes"), (7200, "in 2 hours"), (3 * DAY, "in 3 days")]
        {
            assert_eq!(left(seconds), text);
        }
    }
}
