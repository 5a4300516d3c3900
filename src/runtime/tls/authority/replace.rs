//! Replaces an authority while nodes and clients keep running.
//!
//! ```text
//!            authority.pem    signs       afterwards, copy
//! announce   old, new         old         authority.pem to every holder
//! switch     old, new         new         each holder's folder, which has a new certificate
//! finish     new              new         authority.pem and revoked.pem to every holder
//! ```
//!
//! A certificate is used only when every node trusts its authority, and an authority is dropped only when none of its
//! certificates is in use. So each step must wait until all holders have the files of the previous one. An interrupted step can
//! be repeated.

use std::path::Path;

use super::signer::Signer;
use super::store::{Secrecy, at, certificate, read, remove, unusable, write};
use super::{AUTHORITY_KEY, Authority, AuthorityError, CERTIFICATE, Result};
use crate::tls::files::{AUTHORITY, REVOKED};
use crate::tls::{Circle, Principal};

/// The key of the new authority, from `announce` to `switch`.
const NEXT_KEY: &str = "next.key";
/// The key of the old authority, from `switch` to `finish`, to revoke certificates signed by it.
const PREVIOUS_KEY: &str = "previous.key";

/// A step of the replacement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Step {
    /// Creates the new authority and adds it to the trusted ones.
    Announce,
    /// Issues new certificates signed by it.
    Switch,
    /// Removes the old authority.
    Finish,
}

/// The key of the old authority, PEM.
pub(super) fn previous_key(folder: &Path) -> Result<Option<String>> {
    let path = folder.join(PREVIOUS_KEY);
    path.exists().then(|| read(&path)).transpose()
}

impl Authority {
    /// Carries out a step of replacing the authority under `root`. The new authority is valid for `authority_days`, the new
    /// certificates for `days`. Returns the holders with new certificates; `None` when there is no replacement to finish.
    ///
    /// # Errors
    /// When the step is out of order, or a file is unusable.
    pub fn replace(
        root: &Path,
        circle: Circle,
        step: Step,
        (authority_days, days): (u32, u32),
    ) -> Result<Option<Vec<Principal>>> {
        let authority = Self::open(root, circle)?;
        let [next, previous] = [NEXT_KEY, PREVIOUS_KEY].map(|key| authority.folder.join(key));
        let is_turn_of = |why| Err(AuthorityError::OutOfOrder { folder: authority.folder.clone(), why });
        match step {
            Step::Announce if next.exists() => {
                authority.believe(&authority.believed).map(|()| Some(Vec::new()))
            }
            Step::Announce if previous.exists() => {
                is_turn_of("a replacement is in progress: the next step is finish")
            }
            Step::Announce => authority.announce(&next, authority_days).map(|()| Some(Vec::new())),
            Step::Switch if next.exists() => {
                // Copied, then deleted, so that there is a usable key at every moment.
                let key = authority.folder.join(AUTHORITY_KEY);
                write(&previous, &read(&key)?, Secrecy::Private)?;
                std::fs::rename(&next, &key).map_err(at(&key))?;
                Self::open(root, circle)?.reissue_all(days).map(Some)
            }
            Step::Switch if previous.exists() => authority.reissue_all(days).map(Some),
            Step::Switch => is_turn_of("no new authority is announced: the first step is announce"),
            Step::Finish if next.exists() => {
                is_turn_of("the new authority has signed nothing yet: the next step is switch")
            }
            Step::Finish if !previous.exists() => Ok(None),
            Step::Finish if authority.has_others()? => {
                is_turn_of("some holders have certificates of the old authority: repeat the step switch")
            }
            Step::Finish => authority.finish(&previous).map(|()| Some(Vec::new())),
        }
    }

    fn announce(&self, next: &Path, days: u32) -> Result<()> {
        let (key, certificate) = Signer::make(self.circle, days).map_err(unusable(next))?;
        // The certificate first: an unused trusted authority does less harm than a key that no node trusts.
        self.believe(&format!("{}{certificate}", self.signer.pem))?;
        write(next, &key, Secrecy::Private)
    }

    /// True if a holder's present certificate was signed by another authority.
    fn has_others(&self) -> Result<bool> {
        for folder in self.folders()? {
            if !self.signer.has_signed(&certificate(&folder.join(CERTIFICATE))?) {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// Issues new certificates to all holders whose present ones were signed by another authority.
    fn reissue_all(&self, days: u32) -> Result<Vec<Principal>> {
        let mut renewed = Vec::new();
        for folder in self.folders()? {
            let path = folder.join(CERTIFICATE);
            let der = certificate(&path)?;
            if !self.signer.has_signed(&der) {
                self.reissue(folder, &der, days)?;
                renewed.push(Principal::of(&der).map_err(unusable(&path))?);
            }
        }
        Ok(renewed)
    }

    fn finish(&self, previous: &Path) -> Result<()> {
        self.believe(&self.signer.pem)?;
        if self.folder.join(REVOKED).exists() {
            self.publish(std::iter::once(&self.signer), &[])?;
        }
        remove(previous)
    }

    /// Makes all holders trust these authorities.
    fn believe(&self, authorities: &str) -> Result<()> {
        let mut folders = std::iter::once(self.folder.clone()).chain(self.folders()?);
        folders.try_for_each(|folder| write(&folder.join(AUTHORITY), authorities, Secrecy::Public))
    }
}
