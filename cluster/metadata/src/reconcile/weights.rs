//! The decision whether new measurements of the partitions replace the stored ones.

use ringtail_ring::GroupWeights;

use super::plan::{PlanOptions, desired_placement};
use crate::{
    records::operations::PartitionWeights, ring::group_placement::METADATA_GROUP,
    view::MetadataView,
};

/// The gain that justifies moves, in percent of the mean usage of a node. Smaller changes of the traffic move nothing.
const GAIN_PERCENT_MIN: i64 = 15;

pub(super) fn stored_weights(view: &MetadataView) -> GroupWeights {
    let stored = view
        .cluster_records()
        .single::<PartitionWeights>()
        .ok()
        .flatten();
    stored.map(|it| it.record.partitions).unwrap_or_default()
}

/// Returns true if placing the partitions by these weights would clearly relieve a node with more than the mean usage.
#[must_use]
pub fn is_rebalance_worthwhile(view: &MetadataView, measured: &GroupWeights) -> bool {
    let (nodes, options) = (view.nodes(), PlanOptions::default().for_ring(view));
    let active = Vec::from_iter(nodes.iter().filter(|node| node.is_active()));
    let [before, after] = [&stored_weights(view), measured].map(|weights| {
        let mut placement = desired_placement(&active, &view.placement(), &options, weights);
        placement.groups.remove(&METADATA_GROUP);
        placement.usage_percents(active.len(), measured)
    });
    has_gain(&before, &after)
}

/// Compares the nodes from the most loaded one down, because no move may help the nodes of one very busy partition.
fn has_gain(before: &[i64], after: &[i64]) -> bool {
    let gains = before
        .iter()
        .zip(after)
        .map(|(before, after)| before.max(&100) - after.max(&100));
    gains
        .take_while(|gain| *gain >= 0)
        .any(|gain| gain >= GAIN_PERCENT_MIN)
}

#[cfg(test)]
mod tests {
    use super::has_gain;

    #[test]
    fn only_a_clear_relief_that_burdens_no_busier_node_is_a_gain() {
        assert!(has_gain(&[130, 70], &[115, 85]));
        assert!(!has_gain(&[130, 70], &[116, 84]));
        assert!(has_gain(&[200, 150, 30, 20], &[200, 80, 70, 50]));
        assert!(!has_gain(&[200, 150, 30, 20], &[210, 70, 70, 50]));
        assert!(!has_gain(&[200, 90, 10], &[200, 50, 50]));
    }
}
