//! An empty replacement for chrono-tz. `Cargo.toml` explains why it exists.
