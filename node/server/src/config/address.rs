//! Parsing of network addresses in the configuration.

use std::net::SocketAddr;

use serde::{Deserialize, Deserializer, de};

/// Parses a listen address. `localhost` is the only host name accepted, because others may resolve to several machines.
///
/// # Errors
///
/// Returns a message with an example if the address is invalid.
pub(crate) fn parse_listen_address(text: &str) -> Result<SocketAddr, String> {
    let local = text.trim().strip_prefix("localhost:");
    let local = local.map(|port| format!("127.0.0.1:{port}"));
    let address = local.as_deref().unwrap_or(text).trim();
    address.parse().map_err(|_| {
        format!(
            "{text:?} is not a valid listen address; use an IP address and port such as 127.0.0.1:8080, or \
             0.0.0.0:8080 for all interfaces"
        )
    })
}

pub(super) fn deserialize<'de, D: Deserializer<'de>>(
    deserializer: D,
) -> Result<SocketAddr, D::Error> {
    let text = String::deserialize(deserializer)?;
    parse_listen_address(&text).map_err(de::Error::custom)
}

/// Returns `true` for addresses such as `node-1.example:7000` and `[::1]:7000`.
pub(super) fn is_host_and_port(text: &str) -> bool {
    text.rsplit_once(':').is_some_and(|(host, port)| {
        let is_number = port.parse::<u16>().is_ok_and(|port| port > 0);
        is_number && !host.is_empty() && !host.contains('/')
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn listen_address_is_parsed_or_rejected_with_an_example() {
        let check = |text: &str, expected: &str| {
            assert_eq!(
                parse_listen_address(text).unwrap().to_string(),
                expected,
                "{text}"
            );
        };
        check("127.0.0.1:80", "127.0.0.1:80");
        check("localhost:80", "127.0.0.1:80");
        check("[::]:80", "[::]:80");
        for text in [
            "",
            "8080",
            "localhost",
            "http://127.0.0.1:80",
            "a.example:80",
        ] {
            let error = parse_listen_address(text).unwrap_err();
            assert!(error.contains("as 127.0.0.1:8080"), "{error}");
        }
    }

    #[test]
    fn advertised_address_needs_host_and_port() {
        for (text, expected) in [
            ("node-1.example:7000", true),
            ("[::1]:7000", true),
            ("x", false),
            (":7000", false),
            ("node-1:0", false),
            ("http://node-1:7000", false),
        ] {
            assert_eq!(is_host_and_port(text), expected, "{text}");
        }
    }
}
