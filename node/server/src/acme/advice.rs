//! Turns the error of an order into a message that says what the operator should check.

use std::{error::Error as _, iter::successors};

use instant_acme::Error;
use ringtail_notify::one_line;

/// The longest cause in a message. The certificate authority chooses the text, and a record has a size limit.
const CAUSE_CHARACTERS_MAX: usize = 1_000;

/// Returns the cause of the error, followed by advice.
pub(super) fn explain(error: &Error, domain: &str) -> String {
    let sources = successors(error.source(), |&source| source.source());
    let cause = sources.fold(error.to_string(), |text, source| {
        format!("{text}: {source}")
    });
    let cause: String = cause.chars().take(CAUSE_CHARACTERS_MAX).collect();
    format!("{}; {}", one_line(&cause), advice(error, domain))
}

fn advice(error: &Error, domain: &str) -> String {
    let kind = match error {
        Error::Api(problem) => problem.r#type.as_deref().unwrap_or_default(),
        Error::Other(_) | Error::Json(_) => {
            return "check acme_directory, acme_ca_file and this node's outgoing connections"
                .to_owned();
        }
        _ => "",
    };
    match kind.trim_start_matches("urn:ietf:params:acme:error:") {
        "connection" | "dns" | "incorrectResponse" | "tls" | "unauthorized" => format!(
            "check that all A and AAAA records of {domain} lead to nodes with this domain, that port 443 is open, and \
             that no proxy terminates TLS"
        ),
        "caa" => format!("check that the CAA records of {domain} allow this certificate authority"),
        "rejectedIdentifier" => format!("check that {domain} is a public DNS name"),
        "invalidContact" | "unsupportedContact" => "check acme_contact".to_owned(),
        "rateLimited" => {
            "wait for the limit to end, and check that the data directory survives restarts"
                .to_owned()
        }
        "externalAccountRequired" => {
            "choose an acme_directory that needs no external account".to_owned()
        }
        _ => "check acme_directory and the status of the certificate authority".to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use instant_acme::Problem;

    use super::*;

    #[test]
    fn advice_follows_the_kind_of_problem_and_survives_a_long_cause() {
        for (kind, expected) in [
            ("dns", "AAAA records of a.test"),
            ("caa", "CAA records"),
            ("invalidContact", "acme_contact"),
            ("serverInternal", "status"),
        ] {
            let problem = Problem {
                r#type: Some(format!("urn:ietf:params:acme:error:{kind}")),
                detail: Some("long\n".repeat(9_000)),
                status: None,
                subproblems: Vec::new(),
            };
            let text = explain(&Error::Api(problem), "a.test");
            assert!(text.contains(expected), "{text}");
            assert!(text.len() < 2_000 && !text.contains('\n'), "{text}");
        }
    }
}
