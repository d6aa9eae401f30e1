//! Example code that points each vendor's clients at this server. The CLI and the dashboard both show it.

use ringtail_api_model::SourceInstruction;
use ringtail_proto::Vendor;

/// The name of a client and its code.
///
/// `{url}` is the server's base URL, `{scheme}` and `{host}` are its parts, and `{id}` is the source's id. They are
/// escaped for a JavaScript string, or for an attribute if the code is HTML. Only ids that consist of letters, digits
/// and hyphens may appear in other code.
type Template = (&'static str, &'static str);

const GA4: &[Template] = &[
    (
        "gtag.js",
        "gtag('config', '{id}', { server_container_url: '{url}' });",
    ),
    (
        "Measurement Protocol",
        "POST {url}/mp/collect?measurement_id={id}&api_secret=SECRET",
    ),
];

const GA4_PROPERTY: &[Template] = &[(
    "Data API",
    "POST {url}/v1beta/properties/{id}:runReport\nAuthorization: Bearer READ_KEY",
)];

const SEGMENT: &[Template] = &[
    (
        "@segment/analytics-next",
        "AnalyticsBrowser.load({\n  writeKey: '{id}',\n  cdnURL: '{url}',\n});",
    ),
    (
        "@segment/analytics-node",
        "new Analytics({ writeKey: SECRET, host: '{url}' });",
    ),
    (
        "Segment for Android and iOS",
        "apiHost = \"{host}/v1\"\ncdnHost = \"{host}/v1\"",
    ),
    (
        "@rudderstack/analytics-js",
        "rudderanalytics.load('{id}', '{url}', {\n  configUrl: '{url}',\n});",
    ),
    (
        "@rudderstack/rudder-sdk-node",
        "new RudderAnalytics(SECRET, { dataPlaneUrl: '{url}' });",
    ),
];

const POSTHOG: &[Template] = &[
    ("posthog-js", "posthog.init('{id}', { api_host: '{url}' });"),
    // The snippet would otherwise load the SDK from `api_host`.
    (
        "HTML snippet",
        "p.src = 'https://us-assets.i.posthog.com/static/array.js';\nposthog.init('{id}', { api_host: '{url}' });",
    ),
    ("posthog-node", "new PostHog(SECRET, { host: '{url}' });"),
];

const AMPLITUDE: &[Template] = &[
    (
        "@amplitude/analytics-browser",
        "amplitude.init('{id}', {\n  serverUrl: '{url}/2/httpapi',\n  remoteConfig: { serverUrl: '{url}/config' },\n});",
    ),
    (
        "amplitude-js",
        "amplitude.getInstance().init('{id}', null, { apiEndpoint: '{host}' });",
    ),
    (
        "@amplitude/analytics-node",
        "amplitude.init(SECRET, { serverUrl: '{url}/2/httpapi' });",
    ),
];

const MIXPANEL: &[Template] = &[
    (
        "mixpanel-browser",
        "mixpanel.init('{id}', { api_host: '{url}' });",
    ),
    (
        "mixpanel (Node.js)",
        "Mixpanel.init('{id}', { host: '{host}', protocol: '{scheme}', secret: SECRET });",
    ),
];

const SNOWPLOW: &[Template] = &[
    (
        "@snowplow/browser-tracker",
        "newTracker('sp', '{url}', { appId: '{id}' });",
    ),
    (
        "@snowplow/node-tracker",
        "newTracker({ namespace: 'sp', appId: '{id}' }, { endpoint: '{url}' });",
    ),
];

const MATOMO: &[Template] = &[
    (
        "matomo.js",
        "_paq.push(['setTrackerUrl', '{url}/matomo.php']);\n_paq.push(['setSiteId', '{id}']);\ng.src = '{url}/matomo.js';",
    ),
    (
        "matomo-tracker",
        "new MatomoTracker('{id}', '{url}/matomo.php').track({ url, token_auth: SECRET });",
    ),
];

const UMAMI: &[Template] = &[
    (
        "script.js",
        "<script defer src=\"{url}/script.js\" data-website-id=\"{id}\"></script>",
    ),
    (
        "@umami/node",
        "umami.init({ websiteId: '{id}', hostUrl: '{url}' });",
    ),
];

/// Returns the instructions for a source on the server at `base_url`.
pub(super) fn for_source(vendor: Vendor, id: &str, base_url: &str) -> Vec<SourceInstruction> {
    let templates = match vendor {
        Vendor::Ga4 => GA4,
        Vendor::Ga4Property => GA4_PROPERTY,
        Vendor::Segment => SEGMENT,
        Vendor::Posthog => POSTHOG,
        Vendor::Amplitude => AMPLITUDE,
        Vendor::Mixpanel => MIXPANEL,
        Vendor::Snowplow => SNOWPLOW,
        Vendor::Matomo => MATOMO,
        Vendor::Umami => UMAMI,
    };
    let (scheme, host) = base_url.split_once("://").unwrap_or(("https", base_url));
    // The id is last, so that a placeholder in it stays text.
    let values = [
        ("{url}", base_url),
        ("{scheme}", scheme),
        ("{host}", host),
        ("{id}", id),
    ];
    let render = |&(client, template): &Template| {
        let is_html = template.starts_with('<');
        let mut code = template.to_owned();
        for (placeholder, value) in values {
            code = code.replace(placeholder, &escape(value, is_html));
        }
        let client = client.to_owned();
        SourceInstruction { client, code }
    };
    templates.iter().map(render).collect()
}

fn escape(text: &str, is_html: bool) -> String {
    let escaped = text.chars().map(|character| match character {
        '"' | '&' | '<' if is_html => format!("&#{};", u32::from(character)),
        // `<` could end the script element that contains the code.
        '\'' | '\\' | '<' if !is_html => format!("\\x{:02x}", u32::from(character)),
        ' '..='~' => character.to_string(),
        // An invisible or directional character would make the code misleading.
        _ if is_html => format!("&#{};", u32::from(character)),
        _ => character.escape_unicode().to_string(),
    });
    escaped.collect()
}
