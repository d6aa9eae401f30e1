//! Detection of static files: page assets and downloads, which are not page views.

/// Static file extensions, sorted and in lower case. Any other path is a page, because names of people, versions and
/// towns also contain dots.
#[rustfmt::skip]
const EXTENSIONS: [&str; 245] = [
    "3g2", "3gp", "7z", "aac", "accdb", "aif", "aiff", "amr", "apk", "apng", "appcache", "appimage", "appx", "arj",
    "asc", "asf", "asx", "atom", "avi", "avif", "axd", "azw3", "bak", "bat", "bcpio", "bin", "bmp", "bz", "bz2",
    "cab", "cbr", "cbz", "cdf", "cfg", "cgm", "class", "coffee", "conf", "cpio", "cpp", "crx", "css", "csv", "cur",
    "dat", "deb", "diff", "djvu", "dll", "dmg", "doc", "docx", "dotx", "dtd", "dvi", "dwg", "dxf", "eml", "eot",
    "eps", "epub", "exe", "f4v", "fb2", "fla", "flac", "flatpak", "flv", "gem", "geojson", "gif", "gpx", "gz", "gzip",
    "heic", "hqx", "ico", "ics", "img", "ini", "ipa", "iso", "jar", "java", "jfif", "jp2", "jpe", "jpeg", "jpg",
    "jpx", "js", "json", "jsonl", "jsonld", "jsx", "jxl", "kml", "kmz", "latex", "less", "lha", "log", "lz", "lz4",
    "lzma", "m2ts", "m2v", "m3u8", "m4a", "m4s", "m4v", "map", "mbox", "md5", "mdb", "mid", "mjpeg", "mjs", "mka",
    "mkv", "mobi", "mov", "mp2", "mp3", "mp4", "mpa", "mpd", "mpeg", "mpg", "mpga", "msi", "msix", "ndjson", "nupkg",
    "odc", "odg", "odp", "ods", "odt", "oga", "ogg", "ogv", "ogx", "opus", "otf", "otp", "ott", "parquet", "patch",
    "pbm", "pcap", "pdf", "pgm", "pkg", "plist", "png", "pnm", "ppm", "pps", "ppsx", "ppt", "pptm", "pptx", "prc",
    "psd", "pyc", "qt", "ra", "ram", "rar", "rdf", "rdp", "rm", "rmvb", "rpm", "rss", "rtf", "sass", "scss", "sea",
    "sh", "sha1", "sha256", "sha512", "shar", "sig", "sit", "sitx", "spx", "sql", "sqlite", "stl", "svg", "svgz",
    "swf", "tar", "tb2", "tbz", "tbz2", "tex", "tgz", "tif", "tiff", "torrent", "ts", "tsx", "ttc", "ttf", "txt",
    "txz", "tzst", "ustar", "vcf", "vsix", "vtt", "wasm", "wav", "weba", "webm", "webmanifest", "webp", "whl", "wma",
    "wmv", "woff", "woff2", "wsdl", "xap", "xbm", "xls", "xlsb", "xlsm", "xlsx", "xltx", "xml", "xpi", "xpm", "xsd",
    "xsl", "xz", "yaml", "yml", "zip", "zst", "zstd",
];
const LENGTH_MAX: usize = 11;

/// Returns true if the last segment of the path has a static file extension.
pub(crate) fn is_static_file(path: &[u8]) -> bool {
    let segment = path.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
    // A session id may follow the name: `/index.jsp;jsessionid=1.node2`.
    let name = segment
        .split(|byte| *byte == b';')
        .next()
        .unwrap_or_default();
    let dot = name.iter().rposition(|byte| *byte == b'.');
    let Some(extension) = dot.and_then(|dot| name.get(dot + 1..)) else {
        return false;
    };
    let mut lower = [0; LENGTH_MAX];
    let Some(lower) = lower.get_mut(..extension.len()) else {
        return false;
    };
    lower.copy_from_slice(extension);
    lower.make_ascii_lowercase();
    EXTENSIONS
        .binary_search_by(|known| known.as_bytes().cmp(lower))
        .is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn extensions_are_sorted_and_short_enough() {
        assert!(EXTENSIONS.is_sorted());
        assert!(EXTENSIONS.iter().all(|known| known.len() <= LENGTH_MAX));
    }

    #[test]
    fn dots_in_page_names_are_not_extensions() {
        let check = |target: &str, expected: bool| {
            let (path, _) = crate::text::split_target(target);
            assert_eq!(is_static_file(path), expected, "{target}");
        };
        for page in [
            "/",
            "/about",
            "/docs/v1.2",
            "/user/jane.doe",
            "/wiki/St._Louis",
            "/index.shtml",
            "/welcome.do",
            "/index.php?file=a.css",
            "/a.html#x.png",
            "/cart.jsp;jsessionid=3F.png",
            "/whois/example.com",
            "/.",
            "/feed.d/",
            "/Mr.%20Smith",
        ] {
            check(page, false);
        }
        for file in [
            "/style.css?v=3",
            "/LOGO.PNG",
            "/robots.txt",
            "/app.webmanifest",
            "/fonts/a.woff2",
            "/release/v1.2.tar.gz",
            "/feed.xml",
            "/ubuntu.iso.sha256",
            "/photo.jfif",
            "/calendar.ics",
            "/WebResource.axd?d=x",
        ] {
            check(file, true);
        }
    }
}
