//! The data directory: its format marker, its process lock and the node's identity.

mod exclusion;
mod restore;
mod survivor;

use std::{
    collections::BTreeMap,
    fs::{self, File, OpenOptions, Permissions},
    io::{self, Write as _},
    os::unix::fs::{OpenOptionsExt as _, PermissionsExt as _},
    path::{Path, PathBuf},
};

use ringtail_metadata::Secret;
use ringtail_proto::NodeId;
use rustix::fs::{FlockOperation, flock};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use uuid::Uuid;

pub(crate) use exclusion::{Exclusion, read_exclusion, remove_exclusion, write_exclusion};
pub use restore::{RestoreDirectory, is_complete};
pub use survivor::{RecoveryFence, SurvivorDirectory};

/// The node that bootstraps a ring. All other nodes join it.
pub const BOOTSTRAP_NODE: NodeId = NodeId(1);
/// The format that this binary reads and writes.
const FORMAT: u32 = 1;
/// The format of a directory from which a ring was recovered. Older binaries ignore the fence, but reject this format.
/// The next change of [`FORMAT`] must skip this number.
const FENCED_FORMAT: u32 = 2;
const FORMAT_FILE: &str = "format";
const IDENTITY_FILE: &str = "node.id";
const LOCK_FILE: &str = "lock";
const SALTS_FILE: &str = "salts";
const TOKEN_FILE: &str = "admin.token";
const ADDRESSES_FILE: &str = "addresses.json";
const PEERS_FILE: &str = "peers.json";
const ARCHIVE_FILE: &str = "archive.json";
const ATTEMPT_FILE: &str = "join.attempt";
const INCARNATIONS_FILE: &str = "ages.json";
const SPOOL: &str = "spool";
const SEALED_CACHE: &str = "sealed-cache";

/// An open data directory; the lock is held until this is dropped.
pub struct DataDirectory {
    path: PathBuf,
    /// The identity of this node.
    pub identity: NodeIdentity,
    _lock: File,
}

/// The identity of a node, written once before the node stores any data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NodeIdentity {
    /// The cluster ID, generated at bootstrap.
    pub cluster: Uuid,
    /// The node's ID within the cluster.
    pub node: NodeId,
}

/// The addresses that the node serves on, recorded for command-line clients on the same machine.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct ServingAddresses {
    /// HTTP address.
    pub http: String,
    /// gRPC address.
    pub grpc: String,
    /// Address for the other nodes.
    pub peer: String,
}

/// An error opening or accessing a data directory.
#[derive(Debug, thiserror::Error)]
pub enum DataDirectoryError {
    /// A file system operation failed.
    #[error("data directory {path}: {source}")]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The underlying error.
        source: io::Error,
    },
    /// Another process holds the lock.
    #[error("data directory {path} is in use by another process")]
    InUse {
        /// The directory.
        path: PathBuf,
    },
    /// The directory was written by a newer version.
    #[error(
        "data directory {path} has format {found}, but this binary supports up to {FORMAT}; use a newer ringtail"
    )]
    UnsupportedFormat {
        /// The directory.
        path: PathBuf,
        /// The format found.
        found: u32,
    },
    /// A file has invalid content.
    #[error("{path} is damaged: {reason}")]
    Damaged {
        /// The file.
        path: PathBuf,
        /// A description of the damage.
        reason: String,
    },
    /// The token file is too short to be safe or too long to be used.
    #[error(
        "{path} contains no valid token; write one line of {} to {} characters to it (`openssl rand -hex 32`)",
        Secret::BYTES_MIN,
        Secret::BYTES_MAX
    )]
    InvalidToken {
        /// The file.
        path: PathBuf,
    },
    /// The directory has no node data although `requires_data` is set.
    #[error(
        "{path} contains no node data, but `requires_data` is set; check that the disk is mounted, or unset \
         `requires_data` for the first start"
    )]
    MissingData {
        /// The directory.
        path: PathBuf,
    },
    /// A directory to recover from has no node data.
    #[error("{path} contains no node data")]
    NoNode {
        /// The directory.
        path: PathBuf,
    },
    /// A new ring was recovered from the directory.
    #[error("ring {cluster} was recovered from {path}; join that ring with an empty directory")]
    Recovered {
        /// The directory.
        path: PathBuf,
        /// The new ring.
        cluster: Uuid,
    },
    /// A recovery from the directory was interrupted.
    #[error("a recovery from {path} did not finish; run `ringtail recover` again")]
    UnfinishedRecovery {
        /// The directory.
        path: PathBuf,
    },
    /// A restore or recovery into the directory was interrupted.
    #[error(
        "a restore into {path} did not finish; run `ringtail restore` again to start over, or `ringtail recover` if \
         that created it"
    )]
    UnfinishedRestore {
        /// The directory.
        path: PathBuf,
    },
    /// The target directory of a restore is not empty.
    #[error("{path} is not empty; restore into a new directory")]
    NotEmpty {
        /// The directory.
        path: PathBuf,
    },
    /// The directory contains files but is not a Ringtail data directory.
    #[error("{path} is not empty and not a data directory of ringtail")]
    Foreign {
        /// The directory.
        path: PathBuf,
    },
}

/// A locked data directory that may not have a node identity yet.
pub struct LockedDirectory {
    path: PathBuf,
    lock: File,
}

impl LockedDirectory {
    /// Opens and locks the directory, and initializes it if it is missing or empty.
    ///
    /// # Errors
    ///
    /// Fails if the directory is in use, has a newer format, is damaged, contains foreign files, or was the source
    /// of a recovery.
    pub fn open(path: &Path) -> Result<Self, DataDirectoryError> {
        fs::create_dir_all(path).map_err(io_error(path))?;
        let is_ours = path.join(FORMAT_FILE).exists();
        if !is_ours && path.join(restore::UNFINISHED_FILE).exists() {
            let path = path.to_owned();
            return Err(DataDirectoryError::UnfinishedRestore { path });
        }
        if !is_ours && has_foreign_files(path).map_err(io_error(path))? {
            let path = path.to_owned();
            return Err(DataDirectoryError::Foreign { path });
        }
        let lock = take_lock(path)?;
        survivor::check_not_fenced(path)?;
        check_format(path, FORMAT)?;
        // Check the token now: it is first used after log replay, which can take a long time.
        if read_token(path)?.is_some() {
            restrict_permissions(&path.join(TOKEN_FILE));
        }
        Ok(Self {
            path: path.to_owned(),
            lock,
        })
    }

    /// Returns the identity of the directory's node, if it has one.
    ///
    /// # Errors
    ///
    /// Fails if the identity file is damaged.
    pub fn identity(&self) -> Result<Option<NodeIdentity>, DataDirectoryError> {
        read_json(&self.path.join(IDENTITY_FILE))
    }

    /// Writes the node's identity. Call this after writing all other files that the node needs.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write_identity(&self, identity: &NodeIdentity) -> Result<(), DataDirectoryError> {
        write_json(&self.path.join(IDENTITY_FILE), identity)
    }

    /// Returns the ID that this directory uses for all attempts to join a ring, creating it on first use.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be read or written.
    pub(crate) fn join_attempt(&self) -> Result<Uuid, DataDirectoryError> {
        let file = self.path.join(ATTEMPT_FILE);
        if let Some(attempt) = read_json(&file)? {
            return Ok(attempt);
        }
        let attempt = Uuid::new_v4();
        write_json(&file, &attempt)?;
        Ok(attempt)
    }

    /// Stores the addresses of the other nodes, for use until the metadata is available.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub(crate) fn write_peers(
        &self,
        peers: &BTreeMap<NodeId, String>,
    ) -> Result<(), DataDirectoryError> {
        write_json(&self.path.join(PEERS_FILE), peers)
    }

    /// Returns the path of the certificate directory.
    pub fn tls(&self) -> PathBuf {
        self.path.join("tls")
    }

    /// Returns the path of the file with the salts and import keys.
    pub fn salts(&self) -> PathBuf {
        self.path.join(SALTS_FILE)
    }

    /// Converts this into a [`DataDirectory`]. A directory without an identity becomes the first node of a new ring.
    ///
    /// # Errors
    ///
    /// Fails if the identity file cannot be written.
    pub fn into_data_directory(self) -> Result<DataDirectory, DataDirectoryError> {
        let identity = match self.identity()? {
            Some(identity) => identity,
            None => {
                let identity = NodeIdentity {
                    cluster: Uuid::new_v4(),
                    node: BOOTSTRAP_NODE,
                };
                self.write_identity(&identity)?;
                identity
            }
        };
        Ok(DataDirectory {
            path: self.path,
            identity,
            _lock: self.lock,
        })
    }
}

impl DataDirectory {
    /// Returns the path of the certificate directory.
    pub fn tls(&self) -> PathBuf {
        self.path.join("tls")
    }

    /// Returns the staging directory for incoming snapshots.
    pub fn snapshots(&self) -> PathBuf {
        self.path.join("snapshots")
    }

    /// Returns the addresses that the other nodes had when this node joined.
    ///
    /// # Errors
    ///
    /// Fails if the file is damaged.
    pub fn peers(&self) -> Result<BTreeMap<NodeId, String>, DataDirectoryError> {
        Ok(read_json(&self.path.join(PEERS_FILE))?.unwrap_or_default())
    }

    /// Returns the path of the file that caches the IP addresses of the other nodes' host names.
    #[must_use]
    pub fn resolved_addresses(&self) -> PathBuf {
        self.path.join("resolved")
    }

    /// Returns the directory of the shared Raft log.
    #[must_use]
    pub fn log(&self) -> PathBuf {
        self.path.join("log")
    }

    /// Returns the directory of the embedded store.
    #[must_use]
    pub fn store(&self) -> PathBuf {
        self.path.join("store")
    }

    /// Returns the directory in which a damaged store or partition is rebuilt.
    #[must_use]
    pub fn rebuilt_store(&self) -> PathBuf {
        self.path.join("store.new")
    }

    /// Returns the path of the second copy of the store's named rows.
    #[must_use]
    pub fn named_rows(&self) -> PathBuf {
        self.path.join("named-rows")
    }

    /// Returns the directory of the node's local archive.
    pub fn archive(&self) -> PathBuf {
        self.path.join("archive")
    }

    /// Returns the path of the salts file.
    #[must_use]
    pub fn salts(&self) -> PathBuf {
        self.path.join(SALTS_FILE)
    }

    /// Returns the directory of the spool, where events wait for a quorum.
    pub fn spool(&self) -> PathBuf {
        self.path.join(SPOOL)
    }

    /// Returns the directory that caches the sealed files of a bucket.
    pub fn sealed_cache(&self) -> PathBuf {
        self.path.join(SEALED_CACHE)
    }

    /// Returns the path of the data directory.
    #[must_use]
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the admin token, if this node has one.
    ///
    /// # Errors
    ///
    /// Fails if the file exists but cannot be read or contains no valid token.
    pub fn admin_token(&self) -> Result<Option<Secret>, DataDirectoryError> {
        read_token(&self.path)
    }

    /// Returns the path of the admin token file, which may not exist.
    pub fn admin_token_file(&self) -> PathBuf {
        self.path.join(TOKEN_FILE)
    }

    /// Writes the admin token to a file that only its owner can read.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write_admin_token(&self, token: &Secret) -> Result<(), DataDirectoryError> {
        let text = token.expose().as_bytes();
        write_durably(&self.path.join(TOKEN_FILE), text, 0o600)
    }

    /// Records the node's addresses for clients on this machine.
    ///
    /// # Errors
    ///
    /// Fails if the file cannot be written.
    pub fn write_addresses(&self, addresses: &ServingAddresses) -> Result<(), DataDirectoryError> {
        write_json(&self.path.join(ADDRESSES_FILE), addresses)
    }
}

/// Checks that the directory has a node identity, without creating any files.
///
/// # Errors
///
/// Returns [`DataDirectoryError::MissingData`] if it has none.
pub fn require_data(path: &Path) -> Result<(), DataDirectoryError> {
    if path.join(IDENTITY_FILE).exists() {
        Ok(())
    } else {
        Err(DataDirectoryError::MissingData {
            path: path.to_owned(),
        })
    }
}

/// Reads the admin token without locking the data directory.
///
/// # Errors
///
/// Fails if the file exists but cannot be read or contains no valid token.
pub fn read_token(path: &Path) -> Result<Option<Secret>, DataDirectoryError> {
    let file = path.join(TOKEN_FILE);
    match fs::read_to_string(&file) {
        Ok(text) => match Secret::from_text(&text) {
            Some(token) => Ok(Some(token)),
            None => Err(DataDirectoryError::InvalidToken { path: file }),
        },
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(source) => Err(DataDirectoryError::Io { path: file, source }),
    }
}

/// Reads the location of the archive that the node last used, if any.
///
/// # Errors
///
/// Fails if the file exists but cannot be read.
pub fn read_archive(path: &Path) -> Result<Option<String>, DataDirectoryError> {
    read_json(&path.join(ARCHIVE_FILE))
}

/// Records the location of the node's archive. From then on, that archive must exist.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub fn write_archive(path: &Path, location: &str) -> Result<(), DataDirectoryError> {
    write_json(&path.join(ARCHIVE_FILE), &location)
}

/// Reads the last recorded incarnation of each node. The map is empty if the ring has never had several nodes.
///
/// # Errors
///
/// Fails if the file exists but cannot be read.
pub(crate) fn read_incarnations(path: &Path) -> Result<BTreeMap<NodeId, u64>, DataDirectoryError> {
    let Some(incarnations) = read_json(&path.join(INCARNATIONS_FILE))? else {
        return Ok(BTreeMap::new());
    };
    // The last run may have stopped between the rename and the sync. The content must be durable before it is sent to
    // peers.
    let directory = File::open(path).and_then(|directory| directory.sync_all());
    directory.map_err(io_error(path))?;
    Ok(incarnations)
}

/// Records the incarnation of each node.
///
/// # Errors
///
/// Fails if the file cannot be written.
pub(crate) fn write_incarnations(
    path: &Path,
    incarnations: &BTreeMap<NodeId, u64>,
) -> Result<(), DataDirectoryError> {
    write_json(&path.join(INCARNATIONS_FILE), incarnations)
}

/// Returns the spool path of an unused data directory and the number of event files in it.
///
/// # Errors
///
/// Fails if the spool cannot be listed.
pub fn spooled_files(path: &Path) -> Result<(PathBuf, usize), DataDirectoryError> {
    let spool = path.join(SPOOL);
    if !spool.exists() {
        return Ok((spool, 0));
    }
    let mut files = 0;
    for entry in fs::read_dir(&spool).map_err(io_error(&spool))? {
        let name = entry.map_err(io_error(&spool))?.file_name();
        files += usize::from(Path::new(&name).extension() == Some("spool".as_ref()));
    }
    Ok((spool, files))
}

/// Makes a file accessible only to its owner, because files written by operators are often world-readable. If the file
/// belongs to another user or is on a read-only disk, this only logs a warning.
fn restrict_permissions(file: &Path) {
    let restricted =
        fs::metadata(file).and_then(|metadata| match metadata.permissions().mode() & 0o077 {
            0 => Ok(()),
            _ => fs::set_permissions(file, Permissions::from_mode(0o600)),
        });
    if let Err(error) = restricted {
        tracing::warn!(file = %file.display(), %error, "other users can read the admin token");
    }
}

/// Reads the node identity, if there is one, without locking the data directory.
///
/// # Errors
///
/// Fails if the file exists but cannot be read.
pub fn read_identity(path: &Path) -> Result<Option<NodeIdentity>, DataDirectoryError> {
    read_json(&path.join(IDENTITY_FILE))
}

/// Reads the addresses that the node serves on, or last served on.
///
/// # Errors
///
/// Fails if the file exists but cannot be read.
pub fn read_addresses(path: &Path) -> Result<Option<ServingAddresses>, DataDirectoryError> {
    read_json(&path.join(ADDRESSES_FILE))
}

fn has_foreign_files(path: &Path) -> io::Result<bool> {
    let ours = [LOCK_FILE, "lost+found"];
    for entry in fs::read_dir(path)? {
        let name = entry?.file_name();
        if !ours.iter().any(|ours| name == *ours) {
            return Ok(true);
        }
    }
    Ok(false)
}

fn take_lock(path: &Path) -> Result<File, DataDirectoryError> {
    let file = path.join(LOCK_FILE);
    let lock = OpenOptions::new()
        .create(true)
        .truncate(false)
        .write(true)
        .open(&file)
        .map_err(io_error(&file))?;
    match flock(&lock, FlockOperation::NonBlockingLockExclusive) {
        Ok(()) => Ok(lock),
        Err(rustix::io::Errno::WOULDBLOCK) => Err(DataDirectoryError::InUse {
            path: path.to_owned(),
        }),
        Err(error) => Err(io_error(&file)(error.into())),
    }
}

fn write_format(path: &Path, format: u32) -> Result<(), DataDirectoryError> {
    let marker = format!("ringtail {format}\n");
    write_durably(&path.join(FORMAT_FILE), marker.as_bytes(), 0o644)
}

fn check_format(path: &Path, format_max: u32) -> Result<(), DataDirectoryError> {
    let file = path.join(FORMAT_FILE);
    let text = match fs::read_to_string(&file) {
        Ok(text) => text,
        Err(error) if error.kind() == io::ErrorKind::NotFound => {
            return write_format(path, FORMAT);
        }
        Err(source) => return Err(DataDirectoryError::Io { path: file, source }),
    };
    let found = text
        .strip_prefix("ringtail ")
        .and_then(|rest| rest.trim_end().parse::<u32>().ok())
        .ok_or_else(|| damaged(&file, "expected `ringtail NUMBER`"))?;
    if found > format_max {
        let path = path.to_owned();
        return Err(DataDirectoryError::UnsupportedFormat { path, found });
    }
    Ok(())
}

pub(crate) fn read_json<T: DeserializeOwned>(file: &Path) -> Result<Option<T>, DataDirectoryError> {
    match fs::read(file) {
        Ok(text) => serde_json::from_slice(&text)
            .map(Some)
            .map_err(|error| damaged(file, error)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(io_error(file)(error)),
    }
}

pub(crate) fn write_json(file: &Path, value: &impl Serialize) -> Result<(), DataDirectoryError> {
    let text = serde_json::to_vec(value).map_err(|error| damaged(file, error))?;
    write_durably(file, &text, 0o644)
}

/// Replaces a file atomically: after a crash it has either its old content or all of the new content.
fn write_durably(file: &Path, content: &[u8], mode: u32) -> Result<(), DataDirectoryError> {
    let temporary = file.with_extension("new");
    let write = || -> io::Result<()> {
        let mut new = OpenOptions::new()
            .create(true)
            .truncate(true)
            .write(true)
            .mode(mode)
            .open(&temporary)?;
        new.write_all(content)?;
        new.sync_all()?;
        fs::rename(&temporary, file)?;
        match file.parent() {
            Some(directory) => File::open(directory)?.sync_all(),
            None => Ok(()),
        }
    };
    write().map_err(io_error(file))
}

fn io_error(path: &Path) -> impl FnOnce(io::Error) -> DataDirectoryError {
    let path = path.to_owned();
    move |source| DataDirectoryError::Io { path, source }
}

fn damaged(path: &Path, reason: impl std::fmt::Display) -> DataDirectoryError {
    DataDirectoryError::Damaged {
        path: path.to_owned(),
        reason: reason.to_string(),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    fn open(path: &Path) -> Result<DataDirectory, DataDirectoryError> {
        LockedDirectory::open(path)?.into_data_directory()
    }

    #[test]
    fn identity_persists_and_a_second_process_is_locked_out() {
        let temporary = tempfile::tempdir().unwrap();
        let first = open(temporary.path()).unwrap();
        let error = open(temporary.path()).err().unwrap();
        assert!(matches!(error, DataDirectoryError::InUse { .. }), "{error}");
        let identity = first.identity.clone();
        drop(first);
        let again = open(temporary.path()).unwrap();
        assert_eq!(again.identity, identity);
    }

    #[test]
    fn newer_damaged_and_foreign_directories_are_rejected() {
        let open_with = |file: &str, content: &str| {
            let temporary = tempfile::tempdir().unwrap();
            fs::write(temporary.path().join(file), content).unwrap();
            open(temporary.path()).err().unwrap()
        };
        let error = open_with("format", "ringtail 2\n");
        assert!(
            matches!(
                error,
                DataDirectoryError::UnsupportedFormat { found: 2, .. }
            ),
            "{error}"
        );
        let error = open_with("format", "ringtail x\n");
        assert!(
            matches!(error, DataDirectoryError::Damaged { .. }),
            "{error}"
        );
        let error = open_with("holiday.jpg", "");
        assert!(
            matches!(error, DataDirectoryError::Foreign { .. }),
            "{error}"
        );
    }

    #[test]
    fn fenced_directory_has_a_format_that_only_a_recovery_accepts() {
        let temporary = tempfile::tempdir().unwrap();
        let path = temporary.path();
        drop(open(path).unwrap());
        let fence = RecoveryFence {
            cluster: Uuid::new_v4(),
            is_finished: true,
        };
        let survivor = SurvivorDirectory::open(path).unwrap();
        survivor.write_fence(fence).unwrap();
        drop(survivor);
        // This is the only check that a binary without fences performs.
        let error = check_format(path, 1).unwrap_err();
        assert!(
            matches!(
                error,
                DataDirectoryError::UnsupportedFormat { found: 2, .. }
            ),
            "{error}"
        );
        let error = open(path).err().unwrap();
        assert!(
            matches!(error, DataDirectoryError::Recovered { cluster, .. } if cluster == fence.cluster),
            "{error}"
        );
        assert_eq!(SurvivorDirectory::open(path).unwrap().fence, Some(fence));
        write_format(path, FENCED_FORMAT + 1).unwrap();
        assert!(SurvivorDirectory::open(path).is_err());
    }

    #[test]
    fn token_is_readable_only_by_its_owner() {
        let temporary = tempfile::tempdir().unwrap();
        let directory = open(temporary.path()).unwrap();
        assert_eq!(directory.admin_token().unwrap(), None);
        let token = Secret::new(ringtail_metadata::Scope::Admin, [7; 32]);
        directory.write_admin_token(&token).unwrap();
        assert_eq!(directory.admin_token().unwrap(), Some(token));
        let file = temporary.path().join(TOKEN_FILE);
        let mode = || fs::metadata(&file).unwrap().permissions().mode() & 0o777;
        assert_eq!(mode(), 0o600);
        // Simulate the permissions that an operator's editor would set.
        drop(directory);
        fs::set_permissions(&file, Permissions::from_mode(0o644)).unwrap();
        open(temporary.path()).unwrap();
        assert_eq!(mode(), 0o600);
    }
}
