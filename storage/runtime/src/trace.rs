//! Sampled spans that follow a request through tasks, actors and nodes.
//!
//! The sampling decision is made once, before the first span of a request is created. A request that is not sampled
//! has only disabled spans, which allocate nothing. Spans never contain a visitor's data.

use std::{
    hash::{BuildHasher as _, RandomState},
    num::NonZeroU64,
    sync::{Arc, OnceLock},
};

use opentelemetry::{
    Context,
    trace::{SpanContext, SpanId, Status, TraceContextExt as _, TraceFlags, TraceId, TraceState},
};
use ringtail_proto::NodeId;
use tracing::Span;
use tracing_opentelemetry::OpenTelemetrySpanExt as _;

/// The `tracing` target of all exported spans.
pub const TARGET: &str = "ringtail::trace";
/// The name of the W3C Trace Context header.
pub const HEADER: &str = "traceparent";

static SAMPLING: OnceLock<Sampling> = OnceLock::new();

struct Sampling {
    node: NodeId,
    one_in: NonZeroU64,
}

/// Creates a span below a [`TraceParent`](crate::trace::TraceParent), or a disabled span if the request is not sampled.
/// The name and the fields have the syntax of [`tracing::info_span`].
#[macro_export]
macro_rules! stage_span {
    ($parent:expr, $($arguments:tt)+) => {
        $parent.child(|| ::tracing::info_span!(target: $crate::trace::TARGET, parent: None, $($arguments)+))
    };
}

/// Starts tracing one in `one_in` requests of this process. Later calls have no effect.
pub fn enable(node: NodeId, one_in: NonZeroU64) {
    SAMPLING.get_or_init(|| Sampling { node, one_in });
}

/// Marks a span as failed. `kind` is the name of the error's kind; messages are omitted because they can quote input.
pub fn record_error(span: &Span, kind: &'static str) {
    span.set_status(Status::error(kind));
}

/// The position in a trace at which new spans are added. The default is that of a request that is not sampled.
///
/// Unlike a [`Span`], it does not keep its span open.
#[derive(Clone, Debug, Default)]
pub struct TraceParent(Option<Arc<SpanContext>>);

impl TraceParent {
    /// Decides whether a client's request is sampled. If it is, it joins the trace that the client's [`HEADER`] names.
    /// The header does not affect the decision, because anonymous clients could otherwise flood the collector.
    pub fn sample<'a>(header: impl FnOnce() -> Option<&'a str>) -> Self {
        match SAMPLING.get() {
            Some(sampling) if is_chosen(sampling.one_in) => {
                let context = header().and_then(parse_header);
                Self(Some(Arc::new(context.unwrap_or(SpanContext::NONE))))
            }
            _ => Self::default(),
        }
    }

    /// Continues a trace from another node's [`Self::to_header`].
    #[must_use]
    pub fn from_peer(header: &str) -> Self {
        Self(
            SAMPLING
                .get()
                .and_then(|_| parse_header(header))
                .map(Arc::new),
        )
    }

    /// Returns the position below the span that this thread has entered.
    #[must_use]
    pub fn current() -> Self {
        SAMPLING
            .get()
            .map_or_else(Self::default, |_| Self::of(&Span::current()))
    }

    /// Returns the position below a span.
    #[must_use]
    pub fn of(span: &Span) -> Self {
        let is_exported = span.metadata().is_some_and(|span| span.target() == TARGET);
        Self(is_exported.then(|| Arc::new(span.context().span().span_context().clone())))
    }

    /// Returns true if the request is sampled.
    #[must_use]
    pub const fn is_sampled(&self) -> bool {
        self.0.is_some()
    }

    /// Returns the value of [`HEADER`], or an empty string if the request is not sampled.
    #[must_use]
    pub fn to_header(&self) -> String {
        self.0.as_ref().map_or_else(String::new, |context| {
            format!("00-{}-{}-01", context.trace_id(), context.span_id())
        })
    }

    /// Links a span of another trace to this position, because it does work for both.
    pub fn link_from(&self, span: &Span) {
        if let Some(context) = &self.0 {
            span.add_link(SpanContext::clone(context));
        }
    }

    /// Implements [`stage_span`].
    pub fn child(&self, create: impl FnOnce() -> Span) -> Span {
        let (Some(context), Some(sampling)) = (&self.0, SAMPLING.get()) else {
            return Span::none();
        };
        let span = create();
        span.set_attribute("node", sampling.node.0.cast_signed());
        if context.is_valid() {
            let parent = Context::new().with_remote_span_context(SpanContext::clone(context));
            // This only fails if the span is not exported.
            let _ = span.set_parent(parent);
        }
        span
    }
}

/// Returns true with a probability of one in `one_in`. Each [`RandomState`] has different keys.
fn is_chosen(one_in: NonZeroU64) -> bool {
    RandomState::new().hash_one(0_u8) % one_in == 0
}

/// Parses version 0 of the header: `00-TRACE-SPAN-FLAGS`.
fn parse_header(header: &str) -> Option<SpanContext> {
    let (trace, rest) = header.strip_prefix("00-")?.split_once('-')?;
    let (span, flags) = rest.split_once('-')?;
    let is_hex = |(text, length): (&str, usize)| {
        text.len() == length && text.bytes().all(|digit| digit.is_ascii_hexdigit())
    };
    if ![(trace, 32), (span, 16), (flags, 2)]
        .into_iter()
        .all(is_hex)
    {
        return None;
    }
    let (trace, span) = (TraceId::from_hex(trace).ok()?, SpanId::from_hex(span).ok()?);
    let context = SpanContext::new(trace, span, TraceFlags::SAMPLED, true, TraceState::NONE);
    context.is_valid().then_some(context)
}

#[cfg(test)]
mod tests {
    use super::*;

    const VALID: &str = "00-0123456789abcdef0123456789abcdef-00000000000000a1-01";

    #[test]
    fn only_a_well_formed_header_is_parsed() {
        let parent = TraceParent(parse_header(VALID).map(Arc::new));
        assert_eq!(parent.to_header(), VALID);
        for header in [
            String::new(),
            format!("{VALID}-00"),
            VALID.replace("00-0123", "ff-0123"),
            VALID.replace("00-0123", "00-+123"),
            VALID.replace("a1-", "00-"),
            VALID.replace("a1-", "a-"),
        ] {
            assert_eq!(parse_header(&header), None, "{header}");
        }
    }

    #[test]
    fn no_span_is_created_while_tracing_is_off() {
        for parent in [
            TraceParent::sample(|| Some(VALID)),
            TraceParent::from_peer(VALID),
            TraceParent::current(),
        ] {
            assert!(parent.child(|| panic!("a span was created")).is_none());
            assert_eq!(parent.to_header(), "");
        }
    }

    #[test]
    fn the_requested_share_of_requests_is_sampled() {
        let one_in = NonZeroU64::new(10).unwrap();
        let chosen = (0..100_000).filter(|_| is_chosen(one_in)).count();
        // The bounds are ten standard deviations from the mean.
        assert!((9_050..10_950).contains(&chosen), "{chosen}");
    }
}
