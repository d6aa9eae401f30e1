//! Embeds `dist/`, with the assets under a versioned path.

fn main() -> std::io::Result<()> {
    let files = ringtail_embed::WebFiles::read()?;
    files.with_versioned_assets().embed_as("Dashboard")
}
