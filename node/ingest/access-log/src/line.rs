//! A parsed log line.

use std::{borrow::Cow, net::IpAddr};

use ringtail_proto::UnixMillis;

use crate::{
    RequestKind, framework_requests::is_framework_request, static_files::is_static_file,
    text::split_target,
};

/// One request as a server logged it.
#[derive(Clone, Debug, PartialEq)]
pub struct Line<'a> {
    /// The time of the request.
    pub time: UnixMillis,
    /// The client's address, or `None` if the server logged a name.
    pub address: Option<IpAddr>,
    /// The text logged instead of an address. Empty if there is an address.
    pub name: Cow<'a, str>,
    /// The requested host without its port. Empty if the log does not record it.
    pub host: Cow<'a, str>,
    /// The method, such as `GET`. Empty if the request line was invalid.
    pub method: Cow<'a, str>,
    /// The requested path and query.
    pub target: Cow<'a, str>,
    /// The status of the response.
    pub status: u16,
    /// The referrer. Empty if the client sent none, and `None` if the log does not record it.
    pub referrer: Option<Cow<'a, str>>,
    /// The user agent. Empty if the client sent none, and `None` if the log does not record it.
    pub user_agent: Option<Cow<'a, str>>,
    /// The kind of request, according to the logged headers.
    pub kind: RequestKind,
}

impl Line<'_> {
    /// Returns true for a GET that delivered a whole page. The logged headers take precedence. If they are not
    /// conclusive, everything except static files and the background requests of well-known frameworks is a page.
    #[must_use]
    pub fn is_page_view(&self) -> bool {
        // 204 and 205 have no content, and 206 is a part of a stream or a download.
        let is_delivered = matches!(self.status, 200..=203 | 207..=299 | 304);
        if !is_delivered || self.method != "GET" || self.target.is_empty() {
            return false;
        }
        match self.kind {
            RequestKind::Page => true,
            RequestKind::Background => false,
            RequestKind::Unknown => {
                let (path, query) = split_target(&self.target);
                !is_static_file(path) && !is_framework_request(path, query)
            }
        }
    }

    /// Converts the line into one that does not borrow from the input.
    #[must_use]
    pub fn into_owned(self) -> Line<'static> {
        let owned = |text: Cow<'_, str>| Cow::Owned(text.into_owned());
        Line {
            time: self.time,
            address: self.address,
            name: owned(self.name),
            host: owned(self.host),
            method: owned(self.method),
            target: owned(self.target),
            status: self.status,
            referrer: self.referrer.map(owned),
            user_agent: self.user_agent.map(owned),
            kind: self.kind,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_page_view_is_a_page_that_was_delivered() {
        let check = |method: &str, target: &str, status: u16, expected: bool| {
            let line = Line {
                time: UnixMillis(0),
                address: None,
                name: "".into(),
                host: "".into(),
                method: method.into(),
                target: target.into(),
                status,
                referrer: None,
                user_agent: None,
                kind: RequestKind::Unknown,
            };
            assert_eq!(line.is_page_view(), expected, "{method} {target} {status}");
        };
        check("GET", "/", 200, true);
        check("GET", "/", 204, false);
        check("GET", "/", 206, false);
        check("GET", "/", 304, true);
        check("GET", "/", 301, false);
        check("GET", "/", 404, false);
        check("GET", "/", 500, false);
        check("HEAD", "/", 200, false);
        check("POST", "/", 200, false);
        check("", "", 200, false);
        check("GET", "", 200, false);
        check("GET", "/style.css", 200, false);
        for background in [
            "/teapots?colour=red&_rsc=9x1",
            "/teapots?_rsc",
            "/shop/_next/image?url=%2Fpot.png",
            "/_nuxt/builds/meta/1",
            "/_astro/chunk",
            "/_app/immutable/entry",
            "/cdn-cgi/trace",
            "/blog/wp-json/wp/v2/posts",
            "/wp-admin/admin-ajax.php?action=poll",
            "/?wc-ajax=get_refreshed_fragments",
            "/teapots/__data.json?x-sveltekit-invalidated=01",
            "/teapots?_data=routes%2Fteapots",
            "/socket.io/?EIO=4&transport=polling",
        ] {
            check("GET", background, 200, false);
        }
        for page in [
            "/blog/what_next/",
            "/docs/wp-json-explained",
            "/api/reference",
            "/tag/socket.io/",
            "/search?q=_rsc&user_data=1",
            "/login?next=/_next/",
        ] {
            check("GET", page, 200, true);
        }
    }
}
