//! A JSON scanner that indexes a document in one pass and converts nothing.
//!
//! `serde_json` does not fit here. It rejects a whole batch for one `NaN`, which Python writes, or for half a surrogate
//! pair, which JavaScript writes when it shortens a text. Deferring values as `RawValue` avoids the latter, but scans
//! each event once per level of nesting, and most of an SDK's event is nested fields that Ringtail does not use.

use std::borrow::Cow;

use super::{Value, text::unescape};
use crate::CollectError;

/// The maximum depth of arrays and objects. An event that exceeds it is dropped. Nothing here recurses, so the rest of
/// its batch is still read.
pub(super) const DEPTH_MAX: usize = 64;

/// A JSON text and the positions of its values.
#[derive(Debug)]
pub(crate) struct Document<'a> {
    text: &'a str,
    /// The values in the order of the text. The keys and values of an object alternate.
    nodes: Vec<Node>,
}

#[derive(Clone, Copy, Debug)]
struct Node {
    kind: NodeKind,
    /// True if the value contains one that is nested deeper than [`DEPTH_MAX`].
    is_too_deep: bool,
    /// The range of the text, without the quotes of a string.
    start: u32,
    end: u32,
    /// The index of the first node that is not part of this value.
    next: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum NodeKind {
    Null,
    Literal,
    String,
    EscapedString,
    Array,
    Object,
}

/// An array or an object of a [`Document`].
#[derive(Clone, Copy, Debug)]
pub(crate) struct Container<'a> {
    document: &'a Document<'a>,
    index: u32,
}

impl<'a> Document<'a> {
    /// Indexes a JSON text. `field` names the text in the error.
    pub(crate) fn parse(field: &'static str, text: &'a str) -> Result<Self, CollectError> {
        let mut scanner = Scanner {
            bytes: text.as_bytes(),
            position: 0,
            nodes: Vec::with_capacity(text.len() / 16),
            open: Vec::new(),
        };
        match u32::try_from(text.len()).ok().and_then(|_| scanner.scan()) {
            Some(()) => Ok(Self {
                text,
                nodes: scanner.nodes,
            }),
            None => {
                let message = format!("is not valid JSON at byte {}", scanner.position);
                Err(CollectError::malformed(field, message))
            }
        }
    }

    pub(crate) fn root(&self) -> Value<'_> {
        self.value(0).0
    }

    /// Returns a value and the index of the value after it.
    #[inline(always)]
    fn value(&self, index: u32) -> (Value<'_>, u32) {
        let Some(node) = self.nodes.get(index as usize) else {
            return (Value::Absent, u32::MAX);
        };
        let text = || self.text_of(node);
        let container = Container {
            document: self,
            index,
        };
        let value = match node.kind {
            NodeKind::Null => Value::Absent,
            NodeKind::Literal => Value::Literal(text()),
            NodeKind::String => Value::from(text()),
            NodeKind::EscapedString => Value::EscapedString(text()),
            NodeKind::Array => Value::Array(container),
            NodeKind::Object => Value::Object(container),
        };
        (value, node.next)
    }

    fn text_of(&self, node: &Node) -> &'a str {
        let range = node.start as usize..node.end as usize;
        self.text.get(range).unwrap_or_default()
    }
}

impl<'a> Container<'a> {
    /// Returns the elements of an array.
    pub(super) fn children(self) -> impl Iterator<Item = Value<'a>> {
        let end = self.node().map_or(0, |node| node.next);
        let mut index = self.index + 1;
        std::iter::from_fn(move || {
            let (value, next) = (index < end).then(|| self.document.value(index))?;
            index = next;
            Some(value)
        })
    }

    /// Returns the keys and values of an object.
    pub(super) fn members(self) -> Members<'a> {
        Members {
            document: Some(self.document),
            index: self.index + 1,
            end: self.node().map_or(0, |node| node.next),
        }
    }

    pub(super) fn is_too_deep(self) -> bool {
        self.node().is_some_and(|node| node.is_too_deep)
    }

    /// Returns the JSON text.
    pub(super) fn text(self) -> &'a str {
        self.node().map_or("", |node| self.document.text_of(node))
    }

    fn node(self) -> Option<&'a Node> {
        self.document.nodes.get(self.index as usize)
    }
}

/// An iterator over the keys and values of an object. The default is empty.
#[derive(Default)]
pub(super) struct Members<'a> {
    document: Option<&'a Document<'a>>,
    index: u32,
    end: u32,
}

impl<'a> Iterator for Members<'a> {
    type Item = (Cow<'a, str>, Value<'a>);

    // Dialects ignore most members, and inlining lets the compiler skip the work for those.
    #[inline(always)]
    fn next(&mut self) -> Option<Self::Item> {
        let document = self.document.filter(|_| self.index < self.end)?;
        let node = document.nodes.get(self.index as usize)?;
        let key = match node.kind {
            NodeKind::EscapedString => Cow::Owned(unescape(document.text_of(node))),
            _ => Cow::Borrowed(document.text_of(node)),
        };
        let (value, next) = document.value(self.index + 1);
        self.index = next;
        Some((key, value))
    }
}

/// Returns the position of the first `"` or `\`. Most strings are so short that a call to `memchr2` costs more than
/// testing their first words here.
#[inline(always)]
fn find_quote_or_escape(bytes: &[u8]) -> Option<usize> {
    const ONES: u64 = u64::from_le_bytes([1; 8]);
    let mut offset = 0;
    for word in bytes.as_chunks().0.iter().take(4) {
        // The lowest set bit of the result is in the first byte that equals `byte`.
        let matches = |byte: u8| {
            let difference = u64::from_le_bytes(*word) ^ (ONES * u64::from(byte));
            difference.wrapping_sub(ONES) & !difference & (ONES << 7)
        };
        match matches(b'"') | matches(b'\\') {
            0 => offset += 8,
            found => return Some(offset + found.trailing_zeros() as usize / 8),
        }
    }
    Some(offset + memchr::memchr2(b'"', b'\\', bytes.get(offset..)?)?)
}

/// The state of a scan. Its methods return `None` at a syntax error.
struct Scanner<'a> {
    bytes: &'a [u8],
    position: usize,
    nodes: Vec<Node>,
    /// The indexes of the containers that have not ended yet, and whether each is an object.
    open: Vec<(u32, bool)>,
}

impl Scanner<'_> {
    fn scan(&mut self) -> Option<()> {
        loop {
            let mut needs_comma = self.value()?;
            loop {
                let Some(&(_, is_object)) = self.open.last() else {
                    return self.peek().is_none().then_some(());
                };
                let byte = self.peek()?;
                if byte == if is_object { b'}' } else { b']' } {
                    self.close()?;
                    needs_comma = true;
                    continue;
                }
                if needs_comma {
                    self.skip(b',')?;
                }
                if is_object {
                    self.string()?;
                    self.skip(b':')?;
                }
                break;
            }
        }
    }

    /// Scans a scalar and returns true, or opens a container and returns false.
    #[inline]
    fn value(&mut self) -> Option<bool> {
        let kind = match self.peek()? {
            b'"' => return self.string().map(|()| true),
            b'{' => NodeKind::Object,
            b'[' => NodeKind::Array,
            _ => return self.literal().map(|()| true),
        };
        let index = self.nodes.len() as u32;
        self.open.push((index, kind == NodeKind::Object));
        self.push(kind, self.position, self.position);
        self.position += 1;
        Some(false)
    }

    fn close(&mut self) -> Option<()> {
        let is_too_deep = self.open.len() > DEPTH_MAX;
        let (index, _) = self.open.pop()?;
        self.position += 1;
        let next = self.nodes.len() as u32;
        let node = self.nodes.get_mut(index as usize)?;
        (node.end, node.next) = (self.position as u32, next);
        node.is_too_deep |= is_too_deep;
        if node.is_too_deep
            && let Some(&(parent, _)) = self.open.last()
        {
            self.nodes.get_mut(parent as usize)?.is_too_deep = true;
        }
        Some(())
    }

    #[inline(always)]
    fn string(&mut self) -> Option<()> {
        self.skip(b'"')?;
        let (start, mut kind) = (self.position, NodeKind::String);
        loop {
            self.position += find_quote_or_escape(self.bytes.get(self.position..)?)?;
            if self.bytes.get(self.position) == Some(&b'"') {
                self.push(kind, start, self.position);
                self.position += 1;
                return Some(());
            }
            kind = NodeKind::EscapedString;
            self.position += 2;
        }
    }

    /// Scans a number or a keyword. A number is checked only when it is used.
    fn literal(&mut self) -> Option<()> {
        let rest = self.bytes.get(self.position..)?;
        let is_part = |byte: &&u8| byte.is_ascii_alphanumeric() || b"+-.".contains(byte);
        let length = rest.iter().take_while(is_part).count();
        let kind = match rest.get(..length)? {
            b"null" | b"NaN" | b"Infinity" | b"-Infinity" => NodeKind::Null,
            b"true" | b"false" | [b'0'..=b'9' | b'-', ..] => NodeKind::Literal,
            _ => return None,
        };
        self.push(kind, self.position, self.position + length);
        self.position += length;
        Some(())
    }

    #[inline]
    fn push(&mut self, kind: NodeKind, start: usize, end: usize) {
        self.nodes.push(Node {
            kind,
            is_too_deep: false,
            start: start as u32,
            end: end as u32,
            next: self.nodes.len() as u32 + 1,
        });
    }

    #[inline]
    fn skip(&mut self, expected: u8) -> Option<()> {
        (self.peek()? == expected).then(|| self.position += 1)
    }

    /// Skips white space and returns the next byte.
    #[inline]
    fn peek(&mut self) -> Option<u8> {
        loop {
            match *self.bytes.get(self.position)? {
                b' ' | b'\n' | b'\r' | b'\t' => self.position += 1,
                byte => return Some(byte),
            }
        }
    }
}

#[cfg(test)]
mod tests;
