//! Attributes the events of a batch to their visitors.

use std::{borrow::Cow, net::IpAddr};

use crate::{address::parse_hop, answers::Fault, envelope::Envelope, hit::Hit};

/// Who sends a batch: a browser, or a server that we trust because it has a write key.
#[derive(Clone, Copy)]
pub(crate) struct Sender<'a> {
    pub(crate) envelope: &'a Envelope<'a>,
    pub(crate) address: IpAddr,
    /// The visitor's address, where a trusted sender has named it in a header.
    pub(crate) named_address: Option<IpAddr>,
    pub(crate) is_trusted: bool,
}

/// What an event says about its visitor; honoured from trusted senders only.
pub(crate) struct Claims<'a, 'i> {
    pub(crate) visitor: Option<Cow<'a, str>>,
    pub(crate) user_agent: Cow<'a, str>,
    pub(crate) ip: &'i str,
}

impl<'a> Sender<'a> {
    /// Says whose event it is.
    ///
    /// Where a server names the visitor, its own address and user agent are nobody's.
    pub(crate) fn attribute(&self, hit: &mut Hit<'a>, claims: Claims<'a, '_>) -> Result<(), Fault> {
        if !self.is_trusted {
            hit.address = Some(self.address);
            hit.user_agent = self.envelope.user_agent.clone();
            hit.origin = self.envelope.origin;
            return Ok(());
        }
        hit.is_trusted = true;
        let names_visitor = claims.visitor.is_some();
        hit.address = match claims.ip {
            "" if names_visitor => self.named_address,
            "" => Some(self.named_address.unwrap_or(self.address)),
            ip => Some(parse_hop(ip).ok_or_else(|| Fault::malformed("ip", "is not an address"))?),
        };
        hit.user_agent = match claims.user_agent.is_empty() && !names_visitor {
            true => self.envelope.user_agent.clone(),
            false => claims.user_agent,
        };
        hit.visitor = claims.visitor;
        Ok(())
    }
}
