//! Decides which replicas are wrong, given their hashes at one index.

use std::collections::{BTreeMap, BTreeSet};

use bytes::Bytes;
use ringtail_proto::{NodeId, wire::peer::SiteHash};

/// The fault of one site. The site 0 stands for the list of the group's archive files.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Verdict {
    /// A majority of the voters agrees, and these nodes do not.
    Outvoted(BTreeSet<NodeId>),
    /// The replicas differ, and no version has a majority.
    Undecided,
    /// No replica can read the site.
    Unreadable,
}

/// Returns the verdicts of the sites that have a fault. `voters` also counts the replicas that sent no hashes.
pub(super) fn judge(
    replicas: &BTreeMap<NodeId, Vec<SiteHash>>,
    voters: usize,
) -> BTreeMap<u64, Verdict> {
    let mut generations: BTreeMap<(u64, u32), Vec<(NodeId, &SiteHash)>> = BTreeMap::new();
    for (node, hashes) in replicas {
        for hash in hashes {
            let votes = generations.entry((hash.site, hash.generation)).or_default();
            votes.push((*node, hash));
        }
    }
    let verdicts = generations.iter();
    verdicts
        .filter_map(|((site, _), votes)| Some((*site, judge_generation(votes, voters)?)))
        .collect()
}

fn judge_generation(votes: &[(NodeId, &SiteHash)], voters: usize) -> Option<Verdict> {
    let is_folded = votes.iter().any(|(_, hash)| hash.has_folded_values);
    let mut versions: BTreeMap<&Bytes, BTreeSet<NodeId>> = BTreeMap::new();
    for (node, hash) in votes {
        let version = if is_folded { &hash.totals } else { &hash.exact };
        versions.entry(version).or_default().insert(*node);
    }
    if versions.len() == 1 {
        return versions
            .contains_key(&Bytes::new())
            .then_some(Verdict::Unreadable);
    }
    let mut versions = versions.iter();
    let majority =
        versions.find(|(version, nodes)| !version.is_empty() && 2 * nodes.len() > voters);
    Some(majority.map_or(Verdict::Undecided, |(_, right)| {
        let nodes = votes.iter().map(|(node, _)| *node);
        Verdict::Outvoted(nodes.filter(|node| !right.contains(node)).collect())
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each text is the hash of one node: its totals, then its visits, and `~` if it has folded values.
    fn verdict(hashes: &[&'static str], voters: usize) -> Option<Verdict> {
        let hash = |text: &&'static str| SiteHash {
            site: 7,
            generation: 0,
            exact: Bytes::from(*text),
            totals: Bytes::from(text.get(..1).unwrap_or_default()),
            has_folded_values: text.ends_with('~'),
        };
        let hashes = hashes.iter().map(|text| vec![hash(text)]);
        judge(&(1..).map(NodeId).zip(hashes).collect(), voters).remove(&7)
    }

    fn outvoted(nodes: &[u64]) -> Option<Verdict> {
        Some(Verdict::Outvoted(
            nodes.iter().copied().map(NodeId).collect(),
        ))
    }

    #[test]
    fn only_a_majority_of_all_voters_condemns_a_replica() {
        assert_eq!(verdict(&["1a", "1a", "1a"], 3), None);
        assert_eq!(verdict(&["1a", "1b", "1a"], 3), outvoted(&[2]));
        assert_eq!(verdict(&["1a", "1a", "", "1a", "2a"], 5), outvoted(&[3, 5]));
        for (hashes, voters) in [
            (&["1a", "1b"][..], 3),
            (&["1a", "1b", "1c"], 3),
            (&["1a", "1a", "1b"], 5),
            // The only readable replica must not be discarded.
            (&["", "", "1a"], 3),
        ] {
            assert_eq!(
                verdict(hashes, voters),
                Some(Verdict::Undecided),
                "{hashes:?}"
            );
        }
        assert_eq!(verdict(&[""], 1), Some(Verdict::Unreadable));
    }

    #[test]
    fn sites_with_folded_values_are_compared_by_their_totals() {
        assert_eq!(verdict(&["1a", "1a", "1b~"], 3), None);
        assert_eq!(verdict(&["1a~", "2a~", "1b~"], 3), outvoted(&[2]));
    }
}
