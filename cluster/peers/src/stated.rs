//! What stands in a certificate that TLS has no question about (RFC 5280, 4.1): its dates, and the name of an authority.

use rustls::pki_types::CertificateDer;
use time::OffsetDateTime;
use x509_parser::parse_x509_certificate;

/// Read from a certificate; nothing of it is verified.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct Stated {
    /// Good from then on.
    pub(crate) from: OffsetDateTime,
    /// Good until then.
    pub(crate) until: OffsetDateTime,
    /// The first name of its subject; nodes have none there.
    pub(crate) subject: Option<String>,
}

impl Stated {
    /// None when it is no certificate, or one that this crate does not make.
    pub(crate) fn read(certificate: &CertificateDer<'_>) -> Option<Self> {
        let (rest, parsed) = parse_x509_certificate(certificate).ok()?;
        let subject = match parsed.subject().iter_attributes().next() {
            Some(name) => Some(name.as_str().ok()?.to_owned()),
            None => None,
        };
        rest.is_empty().then(|| Self {
            from: parsed.validity().not_before.to_datetime(),
            until: parsed.validity().not_after.to_datetime(),
            subject,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rcgen::{CertificateParams, DistinguishedName, DnType, KeyPair};

    #[test]
    fn dates_and_name_are_those_that_were_written() {
        let at = |seconds| OffsetDateTime::from_unix_timestamp(seconds).unwrap();
        // In 2030 and in 2051: the two ways to write a date.
        for until in [at(1_900_000_001), at(2_556_144_000)] {
            for subject in [None, Some("ringtail 1".to_owned())] {
                let from = at(1_767_323_045);
                let mut params = CertificateParams::new(vec!["node.ringtail".to_owned()]).unwrap();
                (params.not_before, params.not_after) = (from, until);
                params.distinguished_name = DistinguishedName::new();
                if let Some(name) = &subject {
                    params.distinguished_name.push(DnType::CommonName, name);
                }
                let made = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
                let expected = Stated {
                    from,
                    until,
                    subject,
                };
                assert_eq!(Stated::read(made.der()), Some(expected));
            }
        }
    }

    #[test]
    fn what_is_no_certificate_states_nothing() {
        for bytes in [
            &b""[..],
            b"no",
            &[0x30, 0x80],
            &[0x30, 0x03, 0x02, 0x01, 0x01],
        ] {
            assert_eq!(Stated::read(&CertificateDer::from(bytes)), None);
        }
    }
}
