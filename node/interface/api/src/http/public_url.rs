//! The setting `public_url`, and the path below which it places the node.

/// The folders of the node's own routes, from which a base path could not be distinguished.
const OWN_FOLDERS: [&str; 7] = [
    "/api/", "/js/", "/assets/", "/health/", "/v1/", "/v1beta/", "/-/",
];

pub(super) struct PublicUrl {
    /// The setting without a trailing slash. It may be empty.
    pub(super) url: String,
    /// Its path, such as `/stats`. It is empty unless pages, scripts and cookies can contain it without escaping.
    pub(super) base_path: String,
}

impl PublicUrl {
    /// An unusable path is not an error, because released versions accepted any path for links.
    pub(super) fn new(setting: &str) -> Self {
        let url = setting.trim_end_matches('/');
        let path = url
            .split_once("://")
            .and_then(|(_, rest)| rest.get(rest.find('/')?..));
        if let Some(path) = path.filter(|path| !is_usable(path)) {
            tracing::warn!(
                path,
                "the path of public_url applies only to links, because it has special characters or overlaps the node's routes"
            );
        }
        Self {
            url: url.to_owned(),
            base_path: path
                .filter(|path| is_usable(path))
                .unwrap_or_default()
                .to_owned(),
        }
    }
}

fn is_usable(path: &str) -> bool {
    let is_plain = |segment: &str| {
        !["", ".", ".."].contains(&segment)
            && segment
                .chars()
                .all(|it| it.is_ascii_alphanumeric() || "-_~.".contains(it))
    };
    let folder = format!("{path}/");
    path.split('/').skip(1).all(is_plain)
        && !OWN_FOLDERS.iter().any(|own| folder.starts_with(own))
        && !ringtail_gateway::collect_paths().any(|route| route.starts_with(&folder))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_plain_path_outside_of_the_routes_becomes_the_base_path() {
        let base_path = |path| PublicUrl::new(&format!("https://a.test{path}/")).base_path;
        for path in ["", "/stats", "/apis/api", "/~a/b-c_1.2"] {
            assert_eq!(base_path(path), path);
        }
        for path in ["/api/b", "/g", "//b", "/b/..", "/b%20c", "/\"b", "/b?c"] {
            assert_eq!(base_path(path), "", "{path}");
        }
    }
}
