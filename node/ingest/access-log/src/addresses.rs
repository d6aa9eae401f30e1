//! Parsing of the addresses in logs, and selection of the client among a request's hops.

use std::net::IpAddr;

/// The maximum number of hops that are examined. A longer chain is forged.
const HOPS_MAX: usize = 32;

/// Parses `192.0.2.1`, `192.0.2.1:443`, `2001:db8::1` or `[2001:db8::1]:443`, optionally quoted or followed by a comma.
pub(crate) fn parse_hop(hop: &[u8]) -> Option<IpAddr> {
    // Addresses begin with a hex digit, a colon or a bracket, so this rejects most other words early.
    let first = *hop.first()?;
    if !first.is_ascii_hexdigit() && !matches!(first, b':' | b'[' | b'"') {
        return None;
    }
    let hop = std::str::from_utf8(hop).ok()?;
    let hop = hop.trim_matches(|character: char| {
        matches!(character, '"' | ',') || character.is_whitespace()
    });
    // The zone of a link-local address does not identify the visitor.
    let bare = without_port(hop)?.split('%').next()?;
    bare.parse()
        .ok()
        .map(|address: IpAddr| address.to_canonical())
}

/// Returns an address without its port and surrounding brackets.
#[must_use]
pub fn without_port(hop: &str) -> Option<&str> {
    match hop.strip_prefix('[') {
        Some(rest) => rest.split(']').next(),
        None if hop.bytes().filter(|byte| *byte == b':').count() == 1 => hop.split(':').next(),
        None => Some(hop),
    }
}

/// Returns true if each item of the list is an address, `-` or `unknown`, and at least one is an address.
pub(crate) fn is_list(list: &[u8]) -> bool {
    let mut hops = list.split(|byte| *byte == b',').map(<[u8]>::trim_ascii);
    let is_blank = |hop: &[u8]| matches!(hop, b"-" | b"unknown" | b"");
    hops.clone()
        .all(|hop| is_blank(hop) || parse_hop(hop).is_some())
        && hops.any(|hop| parse_hop(hop).is_some())
}

/// Returns the client among a request's hops: the first public address, or else the first address.
///
/// Each proxy appends its peer, so the client comes first. Only its address within its own private network may precede
/// it.
pub(crate) fn find_client<'a>(hops: impl Iterator<Item = &'a [u8]>) -> Option<IpAddr> {
    let mut first = None;
    let parts = hops.flat_map(|list| list.split(|byte| *byte == b','));
    for address in parts
        .take(HOPS_MAX)
        .filter_map(|hop| parse_hop(hop.trim_ascii()))
    {
        if is_public(address) {
            return Some(address);
        }
        first = first.or(Some(address));
    }
    first
}

/// Returns the first of two hops, unless only the second is public.
pub(crate) fn prefer_public(first: Option<IpAddr>, second: Option<IpAddr>) -> Option<IpAddr> {
    match (first, second) {
        (Some(near), Some(far)) if !is_public(near) && is_public(far) => second,
        _ => first.or(second),
    }
}

/// Returns false for addresses that are meaningful only within their own network.
#[must_use]
pub fn is_public(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => {
            let is_carrier_nat = matches!(address.octets(), [100, 64..128, ..]);
            !(address.is_private()
                || address.is_loopback()
                || address.is_link_local()
                || address.is_unspecified()
                || is_carrier_nat)
        }
        IpAddr::V6(address) => {
            !(address.is_loopback()
                || address.is_unspecified()
                || address.is_unique_local()
                || address.is_unicast_link_local())
        }
    }
}

/// Returns true for the public addresses from which Cloudflare, Fastly and Google's load balancers forward requests.
#[rustfmt::skip]
pub(crate) fn is_known_proxy(address: IpAddr) -> bool {
    match address {
        IpAddr::V4(address) => matches!(
            address.octets(),
            [103, 21, 244..=247, _] | [103, 22, 200..=203, _] | [103, 31, 4..=7, _] | [104, 16..=27, ..]
            | [108, 162, 192..=255, _] | [131, 0, 72..=75, _] | [141, 101, 64..=127, _] | [162, 158..=159, ..]
            | [172, 64..=71, ..] | [173, 245, 48..=63, _] | [188, 114, 96..=111, _] | [190, 93, 240..=255, _]
            | [197, 234, 240..=243, _] | [198, 41, 128..=255, _]
            | [23, 235, 32..=47, _] | [43, 249, 72..=75, _] | [103, 244, 50, _] | [103, 245, 222..=224, _]
            | [104, 156, 80..=95, _] | [140, 248, 64..=255, _] | [146, 75, 0..=127, _] | [151, 101, ..]
            | [157, 52, 64..=127, _] | [167, 82, 0..=143 | 160..=175 | 224..=239, _] | [172, 111, 64..=127, _]
            | [185, 31, 16..=19, _] | [199, 27, 72..=79, _] | [199, 232, ..]
            | [35, 191, ..] | [130, 211, 0..=3, _]
        ),
        IpAddr::V6(address) => matches!(
            address.segments(),
            [0x2400, 0xcb00, ..] | [0x2405, 0x8100 | 0xb500, ..] | [0x2606, 0x4700, ..] | [0x2803, 0xf800, ..]
            | [0x2a06, 0x98c0..=0x98c7, ..] | [0x2c0f, 0xf248, ..] | [0x2a04, 0x4e40 | 0x4e42, ..]
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn known_proxies_include_the_published_networks() {
        let networks = "\
            103.21.244.0/22 103.22.200.0/22 103.31.4.0/22 104.16.0.0/13 104.24.0.0/14 108.162.192.0/18 \
            131.0.72.0/22 141.101.64.0/18 162.158.0.0/15 172.64.0.0/13 173.245.48.0/20 188.114.96.0/20 \
            190.93.240.0/20 197.234.240.0/22 198.41.128.0/17 \
            23.235.32.0/20 43.249.72.0/22 103.244.50.0/24 103.245.222.0/23 103.245.224.0/24 104.156.80.0/20 \
            140.248.64.0/18 140.248.128.0/17 146.75.0.0/17 151.101.0.0/16 157.52.64.0/18 167.82.0.0/17 \
            167.82.128.0/20 167.82.160.0/20 167.82.224.0/20 172.111.64.0/18 185.31.16.0/22 199.27.72.0/21 \
            199.232.0.0/16 \
            35.191.0.0/16 130.211.0.0/22";
        for network in networks.split_whitespace() {
            let (first, length) = network.split_once('/').expect("a prefix length");
            let first: std::net::Ipv4Addr = first.parse().expect("an address");
            let length: u32 = length.parse().expect("a number");
            let last = first | std::net::Ipv4Addr::from(u32::MAX >> length);
            assert!(is_known_proxy(first.into()), "{network}");
            assert!(is_known_proxy(last.into()), "{network}");
        }
        for neighbour in [[104, 28, 0, 0], [167, 82, 144, 0], [130, 211, 4, 0]] {
            assert!(!is_known_proxy(neighbour.into()), "{neighbour:?}");
        }
    }

    #[test]
    fn address_is_parsed_in_all_notations() {
        let check = |text: &str, expected: Option<&str>| {
            let found = parse_hop(text.as_bytes()).map(|address| address.to_string());
            assert_eq!(found.as_deref(), expected, "{text}");
        };
        check("192.0.2.1", Some("192.0.2.1"));
        check("192.0.2.1:50000", Some("192.0.2.1"));
        check("::ffff:192.0.2.1", Some("192.0.2.1"));
        check("2001:db8::1", Some("2001:db8::1"));
        check("[2001:db8::1]", Some("2001:db8::1"));
        check("[2001:db8::1]:443", Some("2001:db8::1"));
        check("fe80::1%eth0", Some("fe80::1"));
        check("\"192.0.2.1\",", Some("192.0.2.1"));
        check("10:00:00", None);
        check("cafe.example", None);
        check("unix:", None);
        check("-", None);
        check("", None);
    }

    #[test]
    fn client_is_the_first_public_hop() {
        let check = |hops: &[&str], expected: Option<&str>| {
            let found = find_client(hops.iter().map(|hop| hop.as_bytes()));
            assert_eq!(
                found.map(|found| found.to_string()).as_deref(),
                expected,
                "{hops:?}"
            );
        };
        check(&["8.8.8.8, 10.0.0.2", "10.0.0.3"], Some("8.8.8.8"));
        check(&["-", "10.0.0.3"], Some("10.0.0.3"));
        check(&["192.168.1.7, 8.8.4.4", "10.0.0.3"], Some("8.8.4.4"));
        check(&["192.168.1.7", "8.8.4.4"], Some("8.8.4.4"));
        check(&["unknown, 8.8.4.4"], Some("8.8.4.4"));
        check(&["10.0.0.1", "10.0.0.2"], Some("10.0.0.1"));
        check(&["-", "host.example"], None);
    }

    #[test]
    fn address_list_contains_only_addresses() {
        for list in [
            "8.8.8.8",
            "8.8.8.8, 10.0.0.2",
            "unknown, 8.8.8.8",
            "[::1]:4",
        ] {
            assert!(is_list(list.as_bytes()), "{list}");
        }
        for text in ["", "-", "0.005", "8.8.8.8 200", "http://10.0.0.3:80", "123"] {
            assert!(!is_list(text.as_bytes()), "{text}");
        }
    }
}
