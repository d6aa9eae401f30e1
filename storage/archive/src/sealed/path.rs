//! The paths of sealed files.

use std::fmt;

use ringtail_proto::GroupId;

/// The path of a sealed file below the archive's prefix: `v1/sealed/group=7/<number>-<term>-<hash>.rows`.
///
/// The term and the hash serve the same purposes as in an [`ObjectPath`](crate::ObjectPath).
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SealedPath {
    /// The group whose rows the file holds.
    pub group: GroupId,
    /// The last log index that the leader had applied. A later file of the group has a higher number.
    pub number: u64,
    /// The term of the leader that built the file.
    pub term: u64,
    /// The first bytes of the hash.
    pub hash: [u8; 8],
}

impl SealedPath {
    /// The folder that has the folders of all groups.
    pub const ROOT: &str = "v1/sealed/";

    /// Returns the folder of a group's sealed files.
    #[must_use]
    pub fn folder(group: GroupId) -> String {
        format!("v1/sealed/group={group}/")
    }

    /// Parses the output of `Display`. Returns `None` for any other bytes.
    #[must_use]
    pub fn from_bytes(path: &[u8]) -> Option<Self> {
        let path = std::str::from_utf8(path).ok()?;
        let (group, name) = path.strip_prefix("v1/sealed/group=")?.split_once('/')?;
        let mut name = name.strip_suffix(".rows")?.split('-');
        let found = Self {
            group: GroupId(group.parse().ok()?),
            number: name.next()?.parse().ok()?,
            term: name.next()?.parse().ok()?,
            hash: hex::FromHex::from_hex(name.next()?).ok()?,
        };
        (found.to_string() == path).then_some(found)
    }
}

impl fmt::Display for SealedPath {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let (folder, hash) = (Self::folder(self.group), hex::encode(self.hash));
        write!(
            formatter,
            "{folder}{:020}-{}-{hash}.rows",
            self.number, self.term
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_canonical_paths_are_accepted() {
        let good = "v1/sealed/group=7/00000000000000000012-5-00010203fcfdfeff.rows";
        let parsed = SealedPath::from_bytes(good.as_bytes());
        assert_eq!(
            parsed.map(|it| (it.group.0, it.number, it.term)),
            Some((7, 12, 5))
        );
        for (from, to) in [
            ("7/", "7/../"),
            ("000012", "12"),
            ("ff.", "ff-1."),
            (".rows", ".rows#1"),
        ] {
            assert_eq!(
                SealedPath::from_bytes(good.replace(from, to).as_bytes()),
                None,
                "{to}"
            );
        }
    }
}
