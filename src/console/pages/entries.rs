//! What a form sent, in the body or in the address: names and values, in their order.

use axum::extract::rejection::RawFormRejection;
use axum::extract::{FromRequest, RawForm, Request};
use maud::{Markup, html};
use unicode_normalization::UnicodeNormalization;

/// The entries of a form.
#[derive(Debug, Clone, Default)]
pub struct Entries(Vec<(String, String)>);

impl<S: Send + Sync> FromRequest<S> for Entries {
    type Rejection = RawFormRejection;

    async fn from_request(request: Request, state: &S) -> Result<Self, RawFormRejection> {
        let RawForm(form) = RawForm::from_request(request, state).await?;
        Ok(Self::read(&form))
    }
}

impl Entries {
    /// Parses `application/x-www-form-urlencoded`. Texts become NFC: the form that the registry accepts.
    pub fn read(body: &[u8]) -> Self {
        let pairs = form_urlencoded::parse(body);
        Self(pairs.map(|(name, value)| (name.into_owned(), value.nfc().collect())).collect())
    }

    /// The first value with this name, without spaces around it; empty if there is none.
    pub fn get(&self, name: &str) -> &str {
        self.nth(name, 0).trim()
    }

    /// The value at this place among those with the name.
    pub fn nth(&self, name: &str, place: usize) -> &str {
        self.all(name).nth(place).unwrap_or_default()
    }

    /// All values with this name.
    pub fn all(&self, name: &str) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |(known, _)| known == name).map(|(_, value)| value.as_str())
    }

    /// Whether there is an entry with this name.
    pub fn has(&self, name: &str) -> bool {
        self.all(name).next().is_some()
    }

    /// What the reader entered, without the console's own entries.
    pub fn entered(&self) -> Vec<(String, String)> {
        self.0.iter().filter(|(name, _)| !name.starts_with('.')).cloned().collect()
    }

    /// The same, to take it along to the next page.
    pub fn hidden(&self) -> Markup {
        html! {
            @for (name, value) in self.entered() { (hidden(&name, &value)) }
        }
    }
}

/// An entry that the reader does not see.
pub fn hidden(name: &str, value: &str) -> Markup {
    html! { input type="hidden" name=(name) value=(value); }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn entries_keep_their_order_and_are_normalised() {
        let entries = Entries::read("id=1&id=&id=3&.do=check&name=Thu%CC%81y+An%26".as_bytes());
        assert_eq!(entries.all("id").collect::<Vec<_>>(), ["1", "", "3"]);
        assert_eq!((entries.get("name"), entries.get("born"), entries.has("born")), ("Thúy An&", "", false));
        assert_eq!(entries.entered().len(), 4);
        assert!(!entries.hidden().into_string().contains(".do"));
        Entries::read(b"%ff%zz&&==&\0");
    }
}
