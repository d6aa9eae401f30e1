//! The client address of a request, and the proxies that are trusted to report it.

use std::{
    fmt,
    net::{IpAddr, Ipv6Addr},
    str::FromStr,
};

use ipnet::{IpNet, Ipv6Net};
use ringtail_access_log::{is_public, without_port};
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};

/// A network in CIDR notation. An address without a prefix length is a network of one address.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Network(
    /// The address in IPv6 form. IPv4 addresses are mapped, so that both forms of an address are equal.
    Ipv6Net,
);

/// The length of `::ffff:0:0/96`, the prefix of IPv4-mapped addresses.
const MAPPED_PREFIX_BITS: u8 = 96;

impl Network {
    /// Returns true if the address is in this network.
    #[must_use]
    pub fn contains(self, address: IpAddr) -> bool {
        self.0.contains(&mapped(address))
    }
}

impl FromStr for Network {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        // The parser of `ipnet` rejects blanks and lone addresses, and accepts octets with leading zeros.
        let parse = || match text.split_once('/') {
            Some((address, prefix)) => {
                IpNet::new(address.trim().parse().ok()?, prefix.trim().parse().ok()?).ok()
            }
            None => text.trim().parse::<IpAddr>().ok().map(IpNet::from),
        };
        let invalid = || format!("{text:?} is not a network like 10.0.0.0/8 or fd00::/8");
        Ok(Self(match parse().ok_or_else(invalid)? {
            IpNet::V4(network) => Ipv6Net::new_assert(
                network.addr().to_ipv6_mapped(),
                network.prefix_len() + MAPPED_PREFIX_BITS,
            ),
            IpNet::V6(network) => network,
        }))
    }
}

impl fmt::Display for Network {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = self.0.prefix_len().checked_sub(MAPPED_PREFIX_BITS);
        match self.0.addr().to_ipv4_mapped().zip(prefix) {
            Some((address, prefix)) => write!(formatter, "{address}/{prefix}"),
            None => self.0.fmt(formatter),
        }
    }
}

impl Serialize for Network {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(self)
    }
}

impl<'de> Deserialize<'de> for Network {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        text.parse().map_err(de::Error::custom)
    }
}

fn mapped(address: IpAddr) -> Ipv6Addr {
    match address {
        IpAddr::V4(address) => address.to_ipv6_mapped(),
        IpAddr::V6(address) => address,
    }
}

/// The networks whose forwarding headers are trusted. By default there are none, and the peer's own address is used.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TrustedProxies(pub Vec<Network>);

/// The maximum number of addresses that are examined in a list. A longer list is forged.
const FORWARDED_ADDRESSES_MAX: usize = 32;

impl FromStr for TrustedProxies {
    type Err = String;

    /// Parses a comma-separated list. An empty string trusts no proxy.
    fn from_str(text: &str) -> Result<Self, String> {
        let networks = text
            .split(',')
            .map(str::trim)
            .filter(|network| !network.is_empty());
        networks.map(str::parse).collect::<Result<_, _>>().map(Self)
    }
}

impl TrustedProxies {
    /// Returns the client's address: the rightmost address that is not a trusted proxy.
    ///
    /// All addresses further left were written by an untrusted party.
    #[must_use]
    pub fn client_address(&self, peer: IpAddr, forwarded_for: Option<&str>) -> IpAddr {
        self.client(peer, forwarded_for).0
    }

    /// Returns the client's address and whether it appears to be an untrusted proxy. That is the case if it forwards
    /// for another address and is either private or forwards for a public address. An office proxy does neither.
    pub(crate) fn client(&self, peer: IpAddr, forwarded_for: Option<&str>) -> (IpAddr, bool) {
        let mut hops = hops(forwarded_for);
        let client = self.skip_trusted(peer, &mut hops);
        let is_untrusted_proxy = hops.next().is_some_and(|next_hop| {
            !self.trusts(client)
                && (!is_public(client) || parse_hop(next_hop).is_some_and(is_public))
        });
        (client, is_untrusted_proxy)
    }

    /// Returns the visitor's address that a client with a key has supplied: the first public address, or else the first
    /// address.
    pub(crate) fn supplied_address(
        &self,
        peer: IpAddr,
        forwarded_for: Option<&str>,
    ) -> Option<IpAddr> {
        let mut hops = hops(forwarded_for);
        self.skip_trusted(peer, &mut hops);
        let supplied: Vec<IpAddr> = hops.filter_map(parse_hop).collect();
        let public = supplied.iter().rfind(|address| is_public(**address));
        public.or(supplied.last()).copied()
    }

    /// Follows the hops from the peer to the first untrusted address. The remaining hops were written by the client.
    fn skip_trusted<'h>(&self, peer: IpAddr, hops: &mut impl Iterator<Item = &'h str>) -> IpAddr {
        let mut client = peer.to_canonical();
        while self.trusts(client) {
            let Some(address) = hops.next().and_then(parse_hop) else {
                break;
            };
            client = address;
        }
        client
    }

    /// Returns true if the address is in one of the networks.
    #[must_use]
    pub fn trusts(&self, address: IpAddr) -> bool {
        self.0.iter().any(|network| network.contains(address))
    }
}

/// Returns the hops from the nearest to the farthest.
fn hops(forwarded_for: Option<&str>) -> impl Iterator<Item = &str> {
    let lists = forwarded_for.into_iter();
    lists
        .flat_map(|list| list.rsplit(','))
        .take(FORWARDED_ADDRESSES_MAX)
}

/// Parses `192.0.2.1`, `192.0.2.1:443`, `2001:db8::1` or `[2001:db8::1]:443`.
pub(crate) fn parse_hop(hop: &str) -> Option<IpAddr> {
    without_port(hop.trim())?
        .parse()
        .ok()
        .map(|address: IpAddr| address.to_canonical())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn proxies(networks: &[&str]) -> TrustedProxies {
        TrustedProxies(
            networks
                .iter()
                .map(|network| network.parse().unwrap())
                .collect(),
        )
    }

    #[test]
    fn the_client_is_the_rightmost_address_that_is_not_trusted() {
        let check = |trusted: &[&str], peer: &str, header: Option<&str>, expected: &str| {
            let client = proxies(trusted).client_address(peer.parse().unwrap(), header);
            assert_eq!(
                client.to_string(),
                expected,
                "{trusted:?} {peer} {header:?}"
            );
        };
        check(&[], "198.51.100.7", None, "198.51.100.7");
        // No proxy is trusted by default, so the header is ignored.
        check(&[], "198.51.100.7", Some("192.0.2.1"), "198.51.100.7");
        check(&["10.0.0.0/8"], "10.1.2.3", Some("192.0.2.1"), "192.0.2.1");
        check(
            &["10.0.0.0/8"],
            "10.1.2.3",
            Some("203.0.113.9, 192.0.2.1"),
            "192.0.2.1",
        );
        check(
            &["10.0.0.0/8"],
            "10.1.2.3",
            Some("192.0.2.1, 10.9.9.9"),
            "192.0.2.1",
        );
        check(&["10.0.0.0/8"], "11.1.2.3", Some("192.0.2.1"), "11.1.2.3");
        // If all hops are trusted, the outermost is the client.
        check(
            &["10.0.0.0/8"],
            "10.1.2.3",
            Some("10.0.0.9, 10.0.0.8"),
            "10.0.0.9",
        );
        // An invalid hop ends the search at the last reliable address.
        check(
            &["10.0.0.0/8"],
            "10.1.2.3",
            Some("192.0.2.1, unknown"),
            "10.1.2.3",
        );
        check(&["10.0.0.0/8"], "10.1.2.3", Some(""), "10.1.2.3");
        check(
            &["10.0.0.0/8"],
            "::ffff:10.1.2.3",
            Some("::ffff:192.0.2.1"),
            "192.0.2.1",
        );
        check(
            &["::ffff:10.0.0.0/104"],
            "10.1.2.3",
            Some("192.0.2.1:5555"),
            "192.0.2.1",
        );
        check(
            &["fd00::/8"],
            "fd00::1",
            Some("[2001:db8::7]:443"),
            "2001:db8::7",
        );
        check(
            &["127.0.0.1"],
            "127.0.0.1",
            Some("2001:db8::7"),
            "2001:db8::7",
        );
        check(
            &["0.0.0.0/0"],
            "192.0.2.9",
            Some("2001:db8::7, 1.2.3.4"),
            "2001:db8::7",
        );
        check(&["::/0"], "192.0.2.9", Some("5.6.7.8"), "5.6.7.8");
    }

    #[test]
    fn supplied_address_is_the_first_one_written_by_the_client() {
        let check = |peer: &str, header: Option<&str>, expected: Option<&str>| {
            let proxies = proxies(&["10.0.0.0/8"]);
            let supplied = proxies.supplied_address(peer.parse().unwrap(), header);
            let supplied = supplied.map(|address| address.to_string());
            assert_eq!(supplied.as_deref(), expected, "{peer} {header:?}");
        };
        check("198.51.100.7", None, None);
        check("198.51.100.7", Some("192.0.2.1"), Some("192.0.2.1"));
        check(
            "198.51.100.7",
            Some("192.0.2.1, 203.0.113.9"),
            Some("192.0.2.1"),
        );
        check(
            "198.51.100.7",
            Some("192.168.0.4, 192.0.2.1:80"),
            Some("192.0.2.1"),
        );
        check("198.51.100.7", Some("192.168.0.4"), Some("192.168.0.4"));
        check("198.51.100.7", Some("unknown"), None);
        // The reverse proxy appends the client, which is not a visitor.
        check("10.0.0.1", Some("198.51.100.7"), None);
        check(
            "10.0.0.1",
            Some("192.0.2.1, 198.51.100.7"),
            Some("192.0.2.1"),
        );
    }

    #[test]
    fn untrusted_proxy_is_detected_when_it_forwards_for_visitors() {
        let check = |peer: &str, header: Option<&str>, expected: Option<&str>| {
            let proxies = proxies(&["10.0.0.0/8"]);
            let (client, is_untrusted_proxy) = proxies.client(peer.parse().unwrap(), header);
            let found = is_untrusted_proxy.then(|| client.to_string());
            assert_eq!(found.as_deref(), expected, "{peer} {header:?}");
        };
        check("127.0.0.1", Some("8.8.8.8"), Some("127.0.0.1"));
        check("172.17.0.1", Some("192.168.7.7"), Some("172.17.0.1"));
        check("9.9.9.9", Some("8.8.8.8"), Some("9.9.9.9"));
        check("10.0.0.1", Some("8.8.8.8"), None);
        check("127.0.0.1", None, None);
        check("192.168.1.4", None, None);
        // An office proxy reports private addresses, or none.
        check("9.9.9.9", Some("192.168.1.4"), None);
        check("9.9.9.9", Some("unknown"), None);
        // A trusted proxy is preceded by another one: in the private network, of a CDN, or of an office.
        check("10.0.0.1", Some("8.8.8.8, 172.17.0.3"), Some("172.17.0.3"));
        check("10.0.0.1", Some("8.8.8.8, 172.70.1.2"), Some("172.70.1.2"));
        check(
            "10.0.0.1",
            Some("8.8.8.8, 172.17.0.3, 10.0.0.2"),
            Some("172.17.0.3"),
        );
        check("10.0.0.1", Some("192.168.1.4, 9.9.9.9"), None);
        check("10.0.0.1", Some("8.8.8.8, 10.0.0.2"), None);
        check("10.0.0.1", Some("8.8.8.8, unknown"), None);
    }

    #[test]
    fn network_round_trips_or_is_rejected() {
        for text in ["10.0.0.0/8", "127.0.0.1/32", "fd00::/8", "::/0"] {
            assert_eq!(text.parse::<Network>().unwrap().to_string(), text);
        }
        for text in [
            "",
            "10.0.0.0/33",
            "10.0.0/8",
            "fd00::/129",
            "10.0.0.0/x",
            "proxy.example.com",
        ] {
            assert!(text.parse::<Network>().is_err(), "{text:?}");
        }
    }

    #[test]
    fn networks_accept_blanks_lone_addresses_and_mapped_addresses() {
        for (text, shown, inside, outside) in [
            (
                " 10.1.2.3 / 8 ",
                "10.1.2.3/8",
                "::ffff:10.9.9.9",
                "11.0.0.0",
            ),
            ("10.0.0.1", "10.0.0.1/32", "10.0.0.1", "10.0.0.2"),
            ("::ffff:10.0.0.0/104", "10.0.0.0/8", "10.9.9.9", "::a00:1"),
            ("0.0.0.0/0", "0.0.0.0/0", "192.0.2.1", "2001:db8::1"),
        ] {
            let network: Network = text.parse().unwrap();
            assert_eq!(network.to_string(), shown);
            assert!(network.contains(inside.parse().unwrap()), "{text}");
            assert!(!network.contains(outside.parse().unwrap()), "{text}");
        }
        assert!("010.0.0.0/8".parse::<Network>().is_err());
    }
}
