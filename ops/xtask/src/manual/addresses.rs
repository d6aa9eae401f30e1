//! Replaces the loopback addresses that a page shows with free ones, and back.

use std::{
    collections::BTreeMap,
    net::{Ipv4Addr, TcpListener},
    process,
};

const SHOWN_HOST: &str = "127.0.0.1:";

/// The free address for each port that a page has used.
#[derive(Default)]
pub(super) struct AddressMap(BTreeMap<u16, String>);

impl AddressMap {
    /// Returns the address that stands for a port of `127.0.0.1`.
    pub(super) fn actual(&mut self, port: u16) -> anyhow::Result<String> {
        // The host belongs to this process alone, so no other test takes a port before a node listens on it.
        let [_, high, middle, low] = process::id().to_be_bytes();
        let host = Ipv4Addr::new(127, 128 | high, middle, low);
        loop {
            if let Some(address) = self.0.get(&port) {
                return Ok(address.clone());
            }
            let address = TcpListener::bind((host, 0))?.local_addr()?.to_string();
            if !self.0.values().any(|used| *used == address) {
                self.0.insert(port, address);
            }
        }
    }

    /// Replaces the addresses in an example.
    pub(super) fn rewrite_code(&mut self, code: &str) -> anyhow::Result<String> {
        let mut parts = code.split(SHOWN_HOST);
        let mut rewritten = parts.next().unwrap_or_default().to_owned();
        for part in parts {
            let digits = part.bytes().take_while(u8::is_ascii_digit).count();
            let (port, rest) = part.split_at(digits);
            rewritten += &(self.actual(port.parse()?)? + rest);
        }
        Ok(rewritten)
    }

    /// Restores the page's addresses in an output. Columns stay aligned.
    pub(super) fn rewrite_output(&self, output: &str) -> String {
        let mut output = output.to_owned();
        for (port, actual) in &self.0 {
            let (shown, width) = (format!("{SHOWN_HOST}{port}"), actual.len());
            output = output.replace(&format!("{actual}  "), &format!("{shown:width$}  "));
            output = output.replace(actual, &shown);
        }
        output
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_port_gets_one_free_address_and_is_restored() {
        let code = "127.0.0.1:8080/a 127.0.0.1:7000 127.0.0.1:8080";
        let mut addresses = AddressMap::default();
        let rewritten = addresses.rewrite_code(code).unwrap();
        let (http, peer) = (
            addresses.actual(8080).unwrap(),
            addresses.actual(7000).unwrap(),
        );
        assert_ne!(http, peer);
        assert_eq!(rewritten, format!("{http}/a {peer} {http}"));
        assert_eq!(addresses.rewrite_output(&rewritten), code);
    }
}
