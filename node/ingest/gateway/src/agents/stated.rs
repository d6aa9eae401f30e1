//! The operating system and device class that an app states in its events. The user agent of an app often has neither.

use ringtail_proto::{ClientInfo, Text};

/// The maximum length of a version, such as `17.4`.
const VERSION_BYTES_MAX: usize = 8;

/// The names that SDKs use in lower case, each with its common name and its usual device class.
const SYSTEMS: [(&str, &str, &str); 13] = [
    ("ios", "iOS", "Mobile"),
    ("iphone os", "iOS", "Mobile"),
    ("ipados", "iOS", "Tablet"),
    ("android", "Android", "Mobile"),
    ("macos", "macOS", "Desktop"),
    ("mac os x", "macOS", "Desktop"),
    ("macintosh", "macOS", "Desktop"),
    ("osx", "macOS", "Desktop"),
    ("windows", "Windows", "Desktop"),
    ("linux", "Linux", "Desktop"),
    ("chrome os", "Chrome OS", "Desktop"),
    ("tvos", "tvOS", "TV"),
    ("watchos", "watchOS", "Wearable"),
];

/// The prefixes of a device's class or model in lower case, each with its class.
const CLASSES: [(&str, &str); 6] = [
    ("mobile", "Mobile"),
    ("iphone", "Mobile"),
    ("tablet", "Tablet"),
    ("ipad", "Tablet"),
    ("desktop", "Desktop"),
    ("tv", "TV"),
];

/// A device as an SDK describes it. A missing field is empty.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct StatedDevice<'a> {
    /// The name of the operating system.
    pub os: &'a str,
    /// The version of the operating system.
    pub os_version: &'a str,
    /// The device's class, such as `tablet`, or its model, such as `iPad13,1`.
    pub model: &'a str,
}

impl<'a> StatedDevice<'a> {
    /// Reads a user agent such as `Darwin/23.4.0 (iPhone15,2; iOS 17.4) MatomoTrackerSDK/7.7`.
    pub(crate) fn of_matomo_app(user_agent: &'a str) -> Option<Self> {
        let (platform, _) = user_agent
            .strip_prefix("Darwin")?
            .split_once(") MatomoTrackerSDK")?;
        let (model, system) = platform.split_once('(')?.1.split_once("; ")?;
        let (os, os_version) = system.rsplit_once(' ')?;
        Some(Self {
            os,
            os_version,
            model,
        })
    }

    /// Fills the fields that the user agent left empty. Returns `None` if nothing changes. Unknown names are ignored.
    pub(crate) fn complete(self, client: &ClientInfo) -> Option<ClientInfo> {
        // A Mac app's web view has the same user agent as Apple Mail, which runs no SDK.
        if !self.os.is_empty() && client.browser.as_str() == "Apple Mail" {
            return Some(ClientInfo {
                browser: Text::default(),
                browser_version: Text::default(),
                ..client.clone()
            });
        }
        if self == Self::default() || !(client.os.is_empty() || client.device.is_empty()) {
            return None;
        }
        let mut systems = SYSTEMS.into_iter();
        let system = systems.find(|(name, ..)| name.eq_ignore_ascii_case(self.os));
        let class = CLASSES.into_iter().find_map(|(prefix, class)| {
            let start = self.model.get(..prefix.len())?;
            start.eq_ignore_ascii_case(prefix).then_some(class)
        });
        let class = class.or(system.map(|(.., class)| class))?;
        let mut client = client.clone();
        if client.device.is_empty() {
            client.device = Text::from_static(class);
        }
        if let Some((_, os, _)) = system.filter(|_| client.os.is_empty()) {
            client.os = Text::from_static(os);
            client.os_version = Text::from(self.short_version());
        }
        Some(client)
    }

    /// Returns the major and minor version, as for a user agent, or an empty string if it is not a number.
    fn short_version(&self) -> &str {
        let second_point = self.os_version.match_indices('.').nth(1);
        let version = second_point.and_then(|(end, _)| self.os_version.get(..end));
        Some(version.unwrap_or(self.os_version))
            .filter(|version| version.len() <= VERSION_BYTES_MAX && version.parse::<f32>().is_ok())
            .unwrap_or_default()
    }
}
