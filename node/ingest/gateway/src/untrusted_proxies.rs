//! Proxies that forward visitors' addresses but are not trusted, so that all their visitors count as one.

use std::net::IpAddr;

use parking_lot::RwLock;
use ringtail_access_log::is_public;

/// The maximum number of proxies that are recorded. One is enough to diagnose the problem.
const PROXIES_MAX: usize = 8;

/// The addresses of the untrusted proxies seen since startup. They are held only in memory.
#[derive(Default)]
pub(crate) struct UntrustedProxies(RwLock<Vec<IpAddr>>);

impl UntrustedProxies {
    /// Records an address, and logs a warning for the first one.
    pub(crate) fn record(&self, address: IpAddr) {
        {
            let known = self.0.read();
            if known.len() >= PROXIES_MAX || known.contains(&address) {
                return;
            }
        }
        let mut known = self.0.write();
        if known.len() >= PROXIES_MAX || known.contains(&address) {
            return;
        }
        known.push(address);
        if known.len() > 1 {
            return;
        }
        // A public address may be a visitor's and must not be logged.
        let proxy = if is_public(address) {
            "a proxy that `ringtail status` lists".to_owned()
        } else {
            address.to_string()
        };
        tracing::warn!(
            "X-Forwarded-For comes from {proxy}, which is not in trusted_proxies: all visitors behind it \
             count as one"
        );
    }

    pub(crate) fn addresses(&self) -> Vec<IpAddr> {
        self.0.read().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_proxy_is_recorded_once_up_to_the_limit() {
        let proxies = UntrustedProxies::default();
        for last in [1, 2, 1, 2, 1] {
            proxies.record(IpAddr::from([10, 0, 0, last]));
        }
        assert_eq!(proxies.addresses().len(), 2);
        for last in 0..=255 {
            proxies.record(IpAddr::from([10, 0, 1, last]));
        }
        assert_eq!(proxies.addresses().len(), PROXIES_MAX);
    }
}
