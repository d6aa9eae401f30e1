//! Detection of the requests that web frameworks and hosting platforms make in the background.

/// Returns true if the path or the query belongs to a well-known background request. Names that a page could plausibly
/// have, such as `/api`, are not listed.
pub(crate) fn is_framework_request(path: &[u8], query: &[u8]) -> bool {
    // A framework can be installed below any prefix, so all segments are checked.
    let mut previous: &[u8] = b"";
    let is_reserved =
        |segment| is_reserved_segment(std::mem::replace(&mut previous, segment), segment);
    path.split(|byte| *byte == b'/').any(is_reserved)
        || query.split(|byte| *byte == b'&').any(is_reserved_parameter)
}

#[rustfmt::skip]
fn is_reserved_segment(previous: &[u8], segment: &[u8]) -> bool {
    matches!(
        segment,
        b"_next" | b"_nuxt" | b"_ipx" | b"__nuxt_island" | b"_astro" | b"_image" | b"_server-islands" | b"__manifest"
        | b"_root.data" | b"_serverFn" | b"_gatsby" | b"_blazor" | b"_framework" | b"_vercel" | b".netlify" | b"cdn-cgi"
        | b".well-known" | b"wp-json" | b"admin-ajax.php" | b"wp-cron.php" | b"sockjs-node" | b"__webpack_hmr"
    ) || matches!(
        (previous, segment),
        (b"_app", b"immutable" | b"remote") | (b"rails", b"active_storage") | (b"wp-admin", b"load-scripts.php" | b"load-styles.php")
    )
}

fn is_reserved_parameter(parameter: &[u8]) -> bool {
    let name = parameter.split(|byte| *byte == b'=').next();
    matches!(
        name.unwrap_or_default(),
        b"_rsc" | b"_data" | b"_routes" | b"rest_route" | b"wc-ajax" | b"EIO"
    )
}
