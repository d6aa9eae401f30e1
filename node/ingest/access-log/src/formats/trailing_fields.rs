//! The fields that servers append to the common and combined formats. Most have no name, so they are recognized by
//! their values.

use std::net::IpAddr;

use memchr::memchr;

use super::classic::{has_port, is_domain};
use crate::{
    addresses::{find_client, is_known_proxy, is_list, is_public},
    field::Field,
    request_kind::{Header, HeaderEvidence},
    text::{split_quoted, text},
};

/// The maximum number of fields that are examined.
const FIELDS_MAX: usize = 64;

/// The values found after the user agent.
#[derive(Default)]
pub(super) struct TrailingFields<'a> {
    /// The client according to `X-Forwarded-For` or a similar header.
    pub(super) forwarded: Option<IpAddr>,
    pub(super) host: &'a [u8],
    pub(super) headers: HeaderEvidence,
}

/// The form of a field that contains addresses. A later variant is more likely to be the client than the server itself
/// or its upstream.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum AddressForm {
    WithPort,
    Bare,
    Quoted,
    List,
    Named,
}

impl<'a> TrailingFields<'a> {
    /// Parses the text after the user agent. `peer` is the address at the start of the line.
    pub(super) fn parse(mut rest: &'a [u8], peer: Option<IpAddr>) -> Self {
        let mut fields = Self::default();
        let mut best = None;
        // An empty quoted field is usually the `X-Forwarded-For` of a request without a proxy.
        let mut has_empty_field = false;
        for _ in 0..FIELDS_MAX {
            let Some((field, after)) = split_field(rest) else {
                break;
            };
            rest = after;
            let value = field.value;
            if matches!(value, b"" | b"-") {
                has_empty_field |= field.is_quoted && field.name.is_none();
                continue;
            }
            let form = match field.name.map(|name| Field::from_name(&text(name))) {
                Some(Some(Field::Forwarded)) => Some(AddressForm::Named),
                Some(Some(Field::Header(header))) => {
                    fields.headers.add(header, value);
                    None
                }
                Some(Some(Field::Host)) => {
                    fields.add_host(value);
                    None
                }
                Some(_) => None,
                // Most fields are durations and sizes.
                None if is_numeric(value) => may_be_address(value)
                    .then(|| address_form(&field))
                    .flatten(),
                None if may_be_address(value) && is_list(value) => address_form(&field),
                None => {
                    match Header::from_value(value) {
                        Some(header) => fields.headers.add(header, value),
                        None if memchr(b'.', value).is_none() => {}
                        None if !field.is_quoted && is_internal_name(value) => {}
                        None => fields.add_host(value),
                    }
                    None
                }
            };
            let is_client = |form: &AddressForm| match form {
                AddressForm::Named | AddressForm::List => true,
                AddressForm::Quoted if !has_empty_field => true,
                // A public peer is the visitor unless there is evidence of a proxy.
                _ => peer.is_none_or(|peer| !is_public(peer) || is_known_proxy(peer)),
            };
            if let Some(form) = form.filter(is_client)
                && let Some(client) = find_client([value].into_iter())
            {
                let rank = Some((form == AddressForm::Named, is_public(client), form));
                if rank > best {
                    (best, fields.forwarded) = (rank, Some(client));
                }
            }
        }
        fields
    }

    fn add_host(&mut self, value: &'a [u8]) {
        if self.host.is_empty() && is_domain(value) {
            self.host = value;
        }
    }
}

/// Returns true for a number, or an IPv4 address with an optional port.
fn is_numeric(value: &[u8]) -> bool {
    value.iter().all(|byte| matches!(byte, b'0'..=b':' | b'.'))
}

/// Rejects durations, sizes and most words without parsing them.
fn may_be_address(value: &[u8]) -> bool {
    let mut separators = value.iter().filter(|byte| matches!(byte, b'.' | b':'));
    separators.nth(1).is_some()
}

/// Returns true for the name of an upstream in a private network, or of a script.
fn is_internal_name(value: &[u8]) -> bool {
    let name = value.split(|byte| *byte == b':').next().unwrap_or_default();
    let last = name.rsplit(|byte| *byte == b'.').next().unwrap_or_default();
    matches!(last, b"internal" | b"svc" | b"php" | b"html")
}

/// Returns the form of an address list, or `None` if it names upstream servers.
fn address_form(field: &TrailingField<'_>) -> Option<AddressForm> {
    let first = field.value.split(|byte| *byte == b',').next()?;
    if has_port(first) {
        // Some gateways forward the client's port, which is ephemeral.
        let port = first.rsplit(|byte| *byte == b':').next()?;
        let port: u16 = text(port).parse().ok()?;
        let is_server =
            matches!(port, ..1024 | 3000 | 4000 | 5000 | 8000..=8100 | 8443 | 8888 | 9000);
        return (!is_server).then_some(AddressForm::WithPort);
    }
    Some(match (first.len() < field.value.len(), field.is_quoted) {
        (true, _) => AddressForm::List,
        (false, true) => AddressForm::Quoted,
        (false, false) => AddressForm::Bare,
    })
}

/// A field in the form `value`, `"value"`, `name=value` or `name="value"`.
struct TrailingField<'a> {
    name: Option<&'a [u8]>,
    value: &'a [u8],
    is_quoted: bool,
}

/// Returns the next field and the rest. A space after a comma does not end an unquoted value.
fn split_field(text: &[u8]) -> Option<(TrailingField<'_>, &[u8])> {
    let text = text.trim_ascii_start();
    text.first()?;
    let (mut end, mut equals) = (text.len(), None);
    for (index, byte) in text.iter().enumerate() {
        match byte {
            b' ' if text.get(..index)?.ends_with(b",") => {}
            b' ' | b'\t' | b'"' => {
                end = index;
                break;
            }
            b'=' => equals = equals.or(Some(index)),
            _ => {}
        }
    }
    let (word, rest) = text.split_at_checked(end)?;
    let (name, value) = match equals {
        Some(equals) => (word.get(..equals), word.get(equals + 1..)?),
        None => (None, word),
    };
    let is_quoted = rest.starts_with(b"\"");
    let (value, rest) = if is_quoted {
        split_quoted(rest)?
    } else {
        (value, rest)
    };
    let field = TrailingField {
        name,
        value,
        is_quoted,
    };
    Some((field, rest))
}
