//! Content-addressed parts of a backup.

use serde::{Deserialize, Deserializer, Serialize, Serializer, de::Error as _};

pub(super) const PARTS: &str = "backups/v1/parts";

/// A reference to a blob in a backup, addressed by its hash.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct BackupPart {
    /// BLAKE3 of the bytes.
    #[serde(serialize_with = "to_hex", deserialize_with = "from_hex")]
    pub hash: [u8; 32],
    /// The size in bytes.
    pub bytes: u64,
}

impl BackupPart {
    /// Returns the part that addresses these bytes.
    #[must_use]
    pub fn for_bytes(bytes: &[u8]) -> Self {
        Self {
            hash: *blake3::hash(bytes).as_bytes(),
            bytes: bytes.len() as u64,
        }
    }

    /// Returns the part's path relative to the store's prefix.
    #[must_use]
    pub fn path(&self) -> String {
        let name = hex::encode(self.hash);
        let folder = name.get(..2).unwrap_or_default();
        format!("{PARTS}/{folder}/{name}")
    }
}

/// Returns the hash in a part's path, or `None` for any other path.
pub(super) fn hash_from_path(path: &str) -> Option<[u8; 32]> {
    let (_, name) = path.rsplit_once('/')?;
    let mut hash = [0; 32];
    hex::decode_to_slice(name, &mut hash).ok()?;
    Some(hash)
}

fn to_hex<S: Serializer>(hash: &[u8; 32], serializer: S) -> Result<S::Ok, S::Error> {
    serializer.serialize_str(&hex::encode(hash))
}

fn from_hex<'de, D: Deserializer<'de>>(deserializer: D) -> Result<[u8; 32], D::Error> {
    let text = String::deserialize(deserializer)?;
    let mut hash = [0; 32];
    hex::decode_to_slice(&text, &mut hash).map_err(D::Error::custom)?;
    Ok(hash)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_part_is_addressed_by_its_content() {
        let part = BackupPart::for_bytes(b"rows");
        let path = part.path();
        let hash = blake3::hash(b"rows").to_string();
        assert_eq!(path, format!("backups/v1/parts/{}/{hash}", &hash[..2]));
        assert_eq!(hash_from_path(&path), Some(part.hash));
        assert_eq!(hash_from_path("backups/v1/parts/ab/abc"), None);
        let text = serde_json::to_string(&part).unwrap();
        assert_eq!(serde_json::from_str::<BackupPart>(&text).unwrap(), part);
        assert!(serde_json::from_str::<BackupPart>(r#"{"hash":"ab","bytes":1}"#).is_err());
    }
}
