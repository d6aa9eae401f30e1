//! Parsing of a certificate's validity period and subject (RFC 5280, 4.1).

use rustls::pki_types::CertificateDer;
use time::OffsetDateTime;
use x509_parser::parse_x509_certificate;

/// Fields parsed from a certificate, without any verification.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct CertificateInfo {
    /// The start of the validity period.
    pub(crate) from: OffsetDateTime,
    /// The end of the validity period.
    pub(crate) until: OffsetDateTime,
    /// The first name of the subject. Node certificates have none.
    pub(crate) subject: Option<String>,
}

impl CertificateInfo {
    /// Parses a certificate. Returns `None` if it is invalid or not in the form that this crate issues.
    pub(crate) fn parse(certificate: &CertificateDer<'_>) -> Option<Self> {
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
    fn validity_and_subject_are_parsed() {
        let at = |seconds| OffsetDateTime::from_unix_timestamp(seconds).unwrap();
        // Dates in 2030 and 2051 cover both encodings.
        for until in [at(1_900_000_001), at(2_556_144_000)] {
            for subject in [None, Some("ringtail 1".to_owned())] {
                let from = at(1_767_323_045);
                let mut params = CertificateParams::new(vec!["node.ringtail".to_owned()]).unwrap();
                (params.not_before, params.not_after) = (from, until);
                params.distinguished_name = DistinguishedName::new();
                if let Some(name) = &subject {
                    params.distinguished_name.push(DnType::CommonName, name);
                }
                let certificate = params.self_signed(&KeyPair::generate().unwrap()).unwrap();
                let expected = CertificateInfo {
                    from,
                    until,
                    subject,
                };
                assert_eq!(CertificateInfo::parse(certificate.der()), Some(expected));
            }
        }
    }

    #[test]
    fn invalid_certificates_are_not_parsed() {
        for bytes in [
            &b""[..],
            b"no",
            &[0x30, 0x80],
            &[0x30, 0x03, 0x02, 0x01, 0x01],
        ] {
            assert_eq!(CertificateInfo::parse(&CertificateDer::from(bytes)), None);
        }
    }
}
