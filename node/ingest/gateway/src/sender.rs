//! Attributes the events of a batch to their visitors.

use std::{borrow::Cow, net::IpAddr};

use crate::{
    address::parse_hop, hit::Hit, ignored_fields::OptionalField, request_context::RequestContext,
    responses::EventError,
};

/// The sender of a batch: a browser, or a server that is trusted because it has a write key.
#[derive(Clone, Copy)]
pub(crate) struct BatchSender<'a> {
    pub(crate) context: &'a RequestContext<'a>,
    /// The sender's own address. An import has none.
    pub(crate) address: Option<IpAddr>,
    /// The visitor's address, if a trusted sender supplied it in a header.
    pub(crate) supplied_address: Option<IpAddr>,
    pub(crate) is_trusted: bool,
}

/// The visitor fields of an event. The user agent and the address are honoured only for trusted senders.
pub(crate) struct VisitorClaims<'a, 'i> {
    pub(crate) visitor: Option<Cow<'a, str>>,
    pub(crate) user_agent: Cow<'a, str>,
    pub(crate) ip: &'i str,
}

impl<'a> BatchSender<'a> {
    /// Creates the sender of the events in an imported file.
    pub(crate) const fn import(context: &'a RequestContext<'a>) -> Self {
        Self {
            context,
            address: None,
            supplied_address: None,
            is_trusted: true,
        }
    }

    /// Sets the visitor fields of a hit.
    ///
    /// If a server supplies a visitor id, the server's own address and user agent are not used.
    pub(crate) fn attribute(
        &self,
        hit: &mut Hit<'a>,
        claims: VisitorClaims<'a, '_>,
    ) -> Result<(), EventError> {
        hit.is_batched = true;
        if !self.is_trusted {
            hit.visitor = claims
                .visitor
                .and_then(|id| hit.id_or_ignore(OptionalField::Visitor, Ok(id)));
            hit.address = self.address;
            hit.user_agent = self.context.user_agent.clone();
            hit.origin = self.context.origin;
            return Ok(());
        }
        hit.is_trusted = true;
        let has_visitor_id = claims.visitor.is_some();
        hit.address = match claims.ip {
            "" if has_visitor_id => self.supplied_address,
            "" => self.supplied_address.or(self.address),
            ip => Some(
                parse_hop(ip)
                    .ok_or_else(|| EventError::malformed("ip", "must be an IP address"))?,
            ),
        };
        hit.has_server_address = claims.ip.is_empty() && self.supplied_address.is_none();
        hit.has_server_agent = claims.user_agent.is_empty() && !has_visitor_id;
        hit.user_agent = if hit.has_server_agent {
            self.context.user_agent.clone()
        } else {
            claims.user_agent
        };
        hit.visitor = claims.visitor;
        Ok(())
    }
}
