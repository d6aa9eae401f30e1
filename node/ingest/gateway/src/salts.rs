//! The secrets with which visitors are hashed, and their expiry.
//!
//! There is one salt per calendar date. It is created 12 h before that date begins in any time zone and deleted 2 h
//! after it has ended in all of them. From then on no one, including the operator, can link a hash to a visitor. The
//! imports of a site share a key that lasts for an [`ImportPeriod`] and the next one. All secrets are stored in one
//! small file that only its owner can read.
//!
//! The structs that hold secrets implement neither `Debug` nor `Display`, so that they cannot be logged.

use std::{
    fs,
    io::{self, Write},
    os::unix::fs::OpenOptionsExt,
    path::{Path, PathBuf},
    sync::Arc,
};

use arc_swap::ArcSwap;
use parking_lot::Mutex;
use ringtail_proto::{ImportPeriod, UnixMillis};
use ringtail_runtime::Clock;

mod format;

const HOUR_MS: i64 = 3_600_000;
const DAY_MS: i64 = 24 * HOUR_MS;
/// A calendar day starts earliest at UTC+14.
const FIRST_ZONE_MS: i64 = 14 * HOUR_MS;
/// A calendar day ends latest at UTC-12.
const LAST_ZONE_MS: i64 = 12 * HOUR_MS;
const CREATED_BEFORE_MS: i64 = 12 * HOUR_MS;
const DELETED_AFTER_MS: i64 = 2 * HOUR_MS;
/// The maximum number of import keys. A site has at most two.
const IMPORTS_MAX: usize = 10_000;

pub(crate) type Secret = [u8; 16];

/// The key of a site's imports.
#[derive(Clone)]
pub struct ImportKey(pub(crate) Secret);

impl ImportKey {
    /// Restores a key from the result of [`Self::to_bytes`].
    #[must_use]
    pub const fn from_bytes(bytes: [u8; 16]) -> Self {
        Self(bytes)
    }

    /// Returns the key's bytes, for transfer to another node of the ring.
    #[must_use]
    pub const fn to_bytes(&self) -> [u8; 16] {
        self.0
    }
}

/// The salts and import keys of this node.
pub struct Salts {
    path: PathBuf,
    clock: Arc<dyn Clock>,
    secrets: ArcSwap<Secrets>,
    writer: Mutex<()>,
}

/// The contents of the salts file.
#[derive(Clone, Default, PartialEq, Eq)]
struct Secrets {
    /// The salts, sorted by date (days since 1970-01-01).
    days: Vec<(i32, Secret)>,
    /// The import keys, named by site and period, in order of creation.
    imports: Vec<(String, Secret)>,
}

/// The reason why salts cannot be read or stored.
#[derive(Debug, thiserror::Error)]
pub enum SaltsError {
    /// The file cannot be read or written.
    #[error("{path}: {source}")]
    File {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: io::Error,
    },
    /// The file was written by a newer version.
    #[error(
        "{path} has version {found}, but this binary supports only up to {}",
        format::VERSION
    )]
    Newer {
        /// The file.
        path: PathBuf,
        /// The version found.
        found: u32,
    },
    /// The file is not a valid salts file.
    #[error("{path}, line {line}: not a salt or a key")]
    Malformed {
        /// The file.
        path: PathBuf,
        /// The one-based line number.
        line: usize,
    },
    /// Too many sites have imports.
    #[error(
        "the limit of {IMPORTS_MAX} import keys is reached; the oldest keys expire in a few weeks"
    )]
    TooManyImports,
    /// The name of an import key is invalid.
    #[error("an import name must have 1 to 300 bytes and no whitespace")]
    ImportName,
}

impl Salts {
    /// Opens the salts file of a data directory, or creates it.
    ///
    /// # Errors
    ///
    /// Returns a [`SaltsError`] if the file cannot be read or is invalid.
    pub fn open(path: &Path, clock: Arc<dyn Clock>) -> Result<Self, SaltsError> {
        let mut secrets = match fs::read_to_string(path) {
            Ok(text) => format::read(&text).map_err(|error| error.at(path))?,
            Err(error) if error.kind() == io::ErrorKind::NotFound => Secrets::default(),
            Err(source) => return Err(file_error(path, source)),
        };
        // Remove keys without an expiry, which earlier versions stored until an import was finished.
        secrets
            .imports
            .retain(|(name, _)| period_of(name).is_some());
        let salts = Self {
            path: path.to_owned(),
            clock,
            secrets: ArcSwap::from_pointee(secrets),
            writer: Mutex::new(()),
        };
        salts.maintain()?;
        Ok(salts)
    }

    /// Writes another node's secrets to the file that [`Self::open`] reads, before this node has its own.
    ///
    /// # Errors
    ///
    /// Fails if the text is not the output of [`Self::export`], or if the file cannot be written.
    pub fn initialize_from(path: &Path, exported: &str) -> Result<(), SaltsError> {
        let secrets =
            format::read(exported).map_err(|error| error.at(Path::new("another node")))?;
        write(path, &secrets)
    }

    /// Creates the salts that are due, deletes expired secrets, and writes the file if anything changed. Call it every
    /// few minutes.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written. The changes still take effect in memory.
    pub fn maintain(&self) -> Result<(), SaltsError> {
        let _writer = self.writer.lock();
        let secrets = self.secrets.load_full();
        let now = self.clock.now();
        let mut next = Secrets {
            days: due_days(now)
                .map(|day| (day, secrets.day(day).unwrap_or_else(random)))
                .collect(),
            imports: secrets.imports.clone(),
        };
        let is_retained = |period: ImportPeriod| period.is_retained(now);
        next.imports
            .retain(|(name, _)| period_of(name).is_none_or(is_retained));
        if next == *secrets {
            // Rewrite the file if it is missing, for example after a failed write.
            return if self.path.exists() {
                Ok(())
            } else {
                self.write(&next)
            };
        }
        next.days.sort_unstable_by_key(|(day, _)| *day);
        self.secrets.store(Arc::new(next.clone()));
        self.write(&next)
    }

    /// Returns all salts and keys in the file format, for another node of the ring.
    #[must_use]
    pub fn export(&self) -> String {
        format::write(&self.secrets.load())
    }

    /// Adopts the secrets of the node that manages the ring's salts. Its salts replace local ones for the same dates,
    /// and other local salts remain. Its import keys replace all local ones, because a key that it does not have has
    /// been deleted.
    ///
    /// # Errors
    ///
    /// Fails if the text is not the output of [`Self::export`], or if the file cannot be written.
    pub fn adopt(&self, exported: &str) -> Result<(), SaltsError> {
        let other = format::read(exported).map_err(|error| error.at(Path::new("another node")))?;
        let _writer = self.writer.lock();
        let secrets = self.secrets.load_full();
        let now = self.clock.now();
        let mut next = (*secrets).clone();
        for (day, salt) in other.days.into_iter().filter(|(day, _)| is_due(*day, now)) {
            next.days.retain(|(known, _)| *known != day);
            next.days.push((day, salt));
        }
        next.days.sort_unstable_by_key(|(day, _)| *day);
        next.imports = other.imports;
        next.imports.truncate(IMPORTS_MAX);
        if next == *secrets {
            return Ok(());
        }
        self.secrets.store(Arc::new(next.clone()));
        self.write(&next)
    }

    /// Returns the salt of a local date (days since 1970-01-01), or `None` if it has expired or is not yet due.
    pub(crate) fn day(&self, day: i32) -> Option<Secret> {
        let now = self.clock.now();
        if !is_due(day, now) {
            return None;
        }
        if let Some(salt) = self.secrets.load().day(day) {
            return Some(salt);
        }
        if let Err(error) = self.maintain() {
            tracing::error!(%error, "salts could not be written and exist only in memory");
        }
        self.secrets.load().day(day)
    }

    /// Returns the import key with this name, creating it on first use.
    ///
    /// # Errors
    ///
    /// Fails if the key cannot be stored. Without it, visitors could not be recognised after a restart.
    pub(crate) fn import_key(&self, import: &str) -> Result<ImportKey, SaltsError> {
        self.import_key_or_insert(import, random)
    }

    /// Returns the import key with this name, if it exists.
    pub(crate) fn existing_import_key(&self, import: &str) -> Option<ImportKey> {
        self.secrets.load().import(import).map(ImportKey)
    }

    /// Returns the import key with this name, and stores the result of `make` if there is none yet.
    pub(crate) fn import_key_or_insert(
        &self,
        import: &str,
        make: impl FnOnce() -> Secret,
    ) -> Result<ImportKey, SaltsError> {
        if import.is_empty() || import.len() > 300 || import.contains(char::is_whitespace) {
            return Err(SaltsError::ImportName);
        }
        let _writer = self.writer.lock();
        let secrets = self.secrets.load_full();
        if let Some(key) = secrets.import(import) {
            return Ok(ImportKey(key));
        }
        if secrets.imports.len() >= IMPORTS_MAX {
            return Err(SaltsError::TooManyImports);
        }
        let mut next = (*secrets).clone();
        let key = make();
        next.imports.push((import.to_owned(), key));
        self.write(&next)?;
        self.secrets.store(Arc::new(next));
        Ok(ImportKey(key))
    }

    fn write(&self, secrets: &Secrets) -> Result<(), SaltsError> {
        write(&self.path, secrets)
    }
}

/// Replaces the file atomically, so that a crash leaves either the old or the new contents.
fn write(path: &Path, secrets: &Secrets) -> Result<(), SaltsError> {
    let error = |source| file_error(path, source);
    let temporary_path = path.with_extension("new");
    let mut file = fs::OpenOptions::new()
        .write(true)
        .create(true)
        .truncate(true)
        .mode(0o600)
        .open(&temporary_path)
        .map_err(error)?;
    file.write_all(format::write(secrets).as_bytes())
        .map_err(error)?;
    file.sync_all().map_err(error)?;
    fs::rename(&temporary_path, path).map_err(error)?;
    let folder = path
        .parent()
        .filter(|folder| !folder.as_os_str().is_empty());
    let folder = fs::File::open(folder.unwrap_or(Path::new("."))).map_err(error)?;
    folder.sync_all().map_err(error)
}

impl Secrets {
    fn day(&self, day: i32) -> Option<Secret> {
        self.days
            .iter()
            .find(|(known, _)| *known == day)
            .map(|(_, salt)| *salt)
    }

    fn import(&self, import: &str) -> Option<Secret> {
        self.imports
            .iter()
            .find(|(known, _)| known == import)
            .map(|(_, key)| *key)
    }
}

/// Returns the period in a key's name, or `None` for names from earlier versions.
fn period_of(name: &str) -> Option<ImportPeriod> {
    ImportPeriod::parse(name.split_once('/')?.1)
}

/// Returns the dates whose salts exist at the given time.
fn due_days(now: UnixMillis) -> impl Iterator<Item = i32> {
    let today = now.utc_day() as i32;
    (today - 3..=today + 3).filter(move |day| is_due(*day, now))
}

fn is_due(day: i32, now: UnixMillis) -> bool {
    let begins = i64::from(day) * DAY_MS;
    let created = begins - FIRST_ZONE_MS - CREATED_BEFORE_MS;
    let deleted = begins + DAY_MS + LAST_ZONE_MS + DELETED_AFTER_MS;
    (created..deleted).contains(&now.0)
}

pub(crate) fn random() -> Secret {
    let mut secret = Secret::default();
    getrandom::fill(&mut secret)
        .expect("the system's random source does not fail once it is seeded at boot");
    secret
}

fn file_error(path: &Path, source: io::Error) -> SaltsError {
    SaltsError::File {
        path: path.to_owned(),
        source,
    }
}

#[cfg(test)]
mod tests;
