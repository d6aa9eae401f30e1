//! Embeds `dist/`. The paths have no version, because sites name the scripts in their pages.

fn main() -> std::io::Result<()> {
    ringtail_embed::WebFiles::read()?.embed_as("Tracker")
}
