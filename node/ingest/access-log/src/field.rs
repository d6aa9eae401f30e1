//! Maps the names of a log's columns, keys and variables to fields.

use crate::request_kind::Header;

/// A field of a logged request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Field {
    /// A complete timestamp, or the time of day if there is also a [`Field::Date`].
    Time,
    Date,
    /// The server's peer, or the address that the server considers to be the client.
    Address,
    /// The server's direct peer, in logs that may also have a [`Field::Address`].
    Peer,
    /// The client and its proxies, as listed in a header.
    Forwarded,
    Host,
    /// The host that the client requested, in logs where [`Field::Host`] is the name of the service.
    RequestedHost,
    /// `GET /path HTTP/1.1`
    Request,
    Method,
    /// A path, a path with a query, or an absolute URL.
    Target,
    /// The target that the client requested, in logs where [`Field::Target`] is the rewritten one.
    RequestedTarget,
    Query,
    Status,
    Referrer,
    UserAgent,
    /// A complete log line, wrapped in a container log.
    Wrapped,
    /// A header that tells pages from background requests.
    Header(Header),
    /// A field that only CloudFront logs. Its value is not used.
    CloudFrontMarker,
}

const LENGTH_MAX: usize = 40;
/// The maximum number of field names listed in an error.
const NAMES_SHOWN_MAX: usize = 30;

impl Field {
    /// Returns the field for a name, ignoring case and punctuation: `cs(User-Agent)`, `http_user_agent`, `User-Agent`.
    pub(crate) fn from_name(name: &str) -> Option<Self> {
        Self::from_bytes(name.bytes())
    }

    /// Returns the field for a key of a nested object, such as `ip` in `source`.
    pub(crate) fn from_nested_name(parent: &str, name: &str) -> Option<Self> {
        Self::from_bytes(parent.bytes().chain(name.bytes()))
    }

    fn from_bytes(name: impl Iterator<Item = u8>) -> Option<Self> {
        let mut letters = [0; LENGTH_MAX];
        let mut length = 0;
        for letter in name.filter(u8::is_ascii_alphanumeric) {
            *letters.get_mut(length)? = letter.to_ascii_lowercase();
            length += 1;
        }
        Self::from_normalized(letters.get(..length)?)
    }

    /// Matches the letters and digits of the names used by W3C, nginx, Caddy, Traefik, Envoy, Cloudflare, Azure,
    /// storage buckets, load balancers and custom formats.
    #[rustfmt::skip]
    fn from_normalized(letters: &[u8]) -> Option<Self> {
        Some(match letters {
            b"time" | b"timelocal" | b"timeiso8601" | b"msec" | b"ts" | b"timestamp" | b"datetime" | b"startutc"
            | b"startlocal" | b"starttime" | b"timemicros" | b"edgestarttimestamp" => Self::Time,
            b"date" | b"datelocal" => Self::Date,
            b"remoteaddr" | b"remotehost" | b"clientip" | b"clientaddr" | b"clienthost" | b"clientaddress" | b"client"
            | b"cip" | b"ip" | b"ipaddress" | b"sourceip" | b"srcip" | b"sourceaddress" | b"visitorip" | b"userip"
            | b"remoteaddress" | b"downstreamremoteaddress" => Self::Address,
            b"remoteip" | b"realipremoteaddr" | b"remote" | b"addr" | b"address" | b"peer" | b"peeraddr" => Self::Peer,
            b"xforwardedfor" | b"httpxforwardedfor" | b"requestxforwardedfor" | b"csxforwardedfor" | b"xff"
            | b"forwardedfor" | b"proxyaddxforwardedfor" | b"xrealip" | b"httpxrealip" | b"requestxrealip" | b"realip"
            | b"cfconnectingip" | b"httpcfconnectingip" | b"requestcfconnectingip" | b"trueclientip"
            | b"proxyprotocoladdr" | b"sxff" => Self::Forwarded,
            b"host" | b"httphost" | b"servername" | b"vhost" | b"virtualhost" | b"requesthost" | b"cshost" | b"domain"
            | b"urldomain" | b"clientrequesthost" | b"authority" => Self::Host,
            b"xhostheader" => Self::RequestedHost,
            b"request" | b"requestline" => Self::Request,
            b"method" | b"requestmethod" | b"csmethod" | b"httpmethod" | b"verb" | b"httprequestmethod"
            | b"clientrequestmethod" => Self::Method,
            b"uri" | b"requestpath" | b"csuri" | b"csuristem" | b"url" | b"requesturl" | b"path" | b"urlpath" => Self::Target,
            b"requesturi" | b"urloriginal" | b"clientrequesturi" => Self::RequestedTarget,
            b"args" | b"querystring" | b"csuriquery" | b"query" | b"urlquery" => Self::Query,
            b"status" | b"scstatus" | b"statuscode" | b"downstreamstatus" | b"httpresponsestatuscode"
            | b"edgeresponsestatus" | b"httpstatuscode" | b"httpstatus" | b"responsecode" | b"responsestatus"
            | b"responsestatuscode" | b"code" => Self::Status,
            b"referer" | b"referrer" | b"httpreferer" | b"httpreferrer" | b"csreferer" | b"requestreferer"
            | b"clientrequestreferer" | b"reqreferer" | b"csreferrer" => Self::Referrer,
            b"useragent" | b"httpuseragent" | b"csuseragent" | b"requestuseragent" | b"useragentoriginal" | b"agent"
            | b"clientrequestuseragent" | b"requseragent" | b"httpagent" | b"ua" => Self::UserAgent,
            b"log" | b"message" | b"msg" => Self::Wrapped,
            b"xedgelocation" | b"xedgerequestid" | b"xedgeresulttype" | b"xedgeresponseresulttype"
            | b"xedgedetailedresulttype" => Self::CloudFrontMarker,
            _ => return Header::from_normalized(letters).map(Self::Header),
        })
    }
}

/// Describes which of the four required fields are missing among these names, if any.
pub(crate) fn describe_missing<'n>(names: impl Iterator<Item = &'n str> + Clone) -> Option<String> {
    const REQUIRED: [(&str, &[Field]); 4] = [
        ("time", &[Field::Time, Field::Date]),
        (
            "request",
            &[Field::Request, Field::Target, Field::RequestedTarget],
        ),
        ("status", &[Field::Status]),
        (
            "visitor's address",
            &[Field::Address, Field::Peer, Field::Forwarded],
        ),
    ];
    let is_present = |alternatives: &[Field]| {
        let mut fields = names.clone().filter_map(Field::from_name);
        fields.any(|field| alternatives.contains(&field))
    };
    let missing = REQUIRED
        .iter()
        .filter(|(_, alternatives)| !is_present(alternatives));
    let missing: Vec<&str> = missing.map(|(label, _)| *label).collect();
    (!missing.is_empty()).then(|| {
        let names: Vec<&str> = names.take(NAMES_SHOWN_MAX).collect();
        format!("no {} in {}", missing.join(", no "), names.join(", "))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn field_names_of_each_server_are_recognized() {
        let check = |name: &str, expected: Option<Field>| {
            assert_eq!(Field::from_name(name), expected, "{name}")
        };
        check("cs(User-Agent)", Some(Field::UserAgent));
        check("http_user_agent", Some(Field::UserAgent));
        check("request_User-Agent", Some(Field::UserAgent));
        check("c-ip", Some(Field::Address));
        check("@timestamp", Some(Field::Time));
        check("downstream_remote_address", Some(Field::Address));
        check("request_time", None);
        check("x-edge-location", Some(Field::CloudFrontMarker));
        check("time-taken", None);
        check("", None);
        check(&"x".repeat(100), None);
    }

    #[test]
    fn missing_fields_are_reported_with_the_present_ones() {
        let check = |names: &[&str], expected: Option<&str>| {
            let found = describe_missing(names.iter().copied());
            assert_eq!(found.as_deref(), expected);
        };
        check(&["ts", "uri", "status", "real_ip"], None);
        check(
            &["ts", "uri", "status", "who"],
            Some("no visitor's address in ts, uri, status, who"),
        );
        check(
            &["level", "msg", "time"],
            Some("no request, no status, no visitor's address in level, msg, time"),
        );
    }
}
