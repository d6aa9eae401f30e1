//! Attributes the events of a batch to their visitors.

use std::{borrow::Cow, net::IpAddr};

use crate::{address::parse_hop, hit::Hit, request_context::RequestContext, responses::EventError};

/// The sender of a batch: a browser, or a server that is trusted because it has a write key.
#[derive(Clone, Copy)]
pub(crate) struct BatchSender<'a> {
    pub(crate) context: &'a RequestContext<'a>,
    pub(crate) address: IpAddr,
    /// The visitor's address, if a trusted sender supplied it in a header.
    pub(crate) supplied_address: Option<IpAddr>,
    pub(crate) is_trusted: bool,
}

/// The visitor fields of an event, which are honoured only for trusted senders.
pub(crate) struct VisitorClaims<'a, 'i> {
    pub(crate) visitor: Option<Cow<'a, str>>,
    pub(crate) user_agent: Cow<'a, str>,
    pub(crate) ip: &'i str,
}

impl<'a> BatchSender<'a> {
    /// Sets the visitor fields of a hit.
    ///
    /// If a server supplies a visitor id, the server's own address and user agent are not used.
    pub(crate) fn attribute(
        &self,
        hit: &mut Hit<'a>,
        claims: VisitorClaims<'a, '_>,
    ) -> Result<(), EventError> {
        if !self.is_trusted {
            hit.address = Some(self.address);
            hit.user_agent = self.context.user_agent.clone();
            hit.origin = self.context.origin;
            return Ok(());
        }
        hit.is_trusted = true;
        let has_visitor_id = claims.visitor.is_some();
        hit.address = match claims.ip {
            "" if has_visitor_id => self.supplied_address,
            "" => Some(self.supplied_address.unwrap_or(self.address)),
            ip => Some(
                parse_hop(ip)
                    .ok_or_else(|| EventError::malformed("ip", "must be an IP address"))?,
            ),
        };
        hit.user_agent = match claims.user_agent.is_empty() && !has_visitor_id {
            true => self.context.user_agent.clone(),
            false => claims.user_agent,
        };
        hit.visitor = claims.visitor;
        Ok(())
    }
}
