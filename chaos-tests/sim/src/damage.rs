//! Damage to the files of a stopped node.

use std::path::Path;

use rand::{Rng as _, SeedableRng as _, seq::IndexedRandom as _};
use rand_chacha::ChaCha8Rng;
use ringtail_checkpoint::CheckpointStore as _;
use ringtail_harness::file_damage::FileDamage;
use ringtail_log::Disk as _;
use ringtail_proto::GroupId;

use crate::{host::SimHost, node::SPLIT_GROUPS, ring::SimRing};

/// Damages one file of the log. Half of the time it is the newest segment, whose loss is the hardest to detect.
pub(crate) fn log(ring: &SimRing, host: &SimHost, seed: u64) {
    let (mut files, random) = (host.disk().files(), &mut ChaCha8Rng::seed_from_u64(seed));
    files.retain(|file| file.parent() == Some(Path::new("/log")));
    let segments = files
        .iter()
        .filter(|file| file.extension() == Some("segment".as_ref()));
    let newest = segments.max().filter(|_| random.random_bool(0.5));
    if let Some(file) = newest.or(files.choose(random)) {
        damage(ring, host, file, random);
    }
}

/// Damages all incoming snapshots, and all spool files that another host has too.
pub(crate) fn spool_and_snapshots(ring: &SimRing, host: &SimHost, seed: u64) {
    let (mut others, random) = (ring.hosts(), &mut ChaCha8Rng::seed_from_u64(seed));
    others.retain(|other| other.number != host.number);
    for file in host.disk().files() {
        let has_copy = || others.iter().any(|other| other.disk().read(&file).is_ok());
        if file.starts_with("/snapshots") || (file.starts_with("/spool") && has_copy()) {
            damage(ring, host, &file, random);
        }
    }
}

/// Deletes the rows of all partitions. A real node keeps its metadata too, in the copy of its named rows.
pub(crate) fn store(host: &SimHost) {
    for group in (1..=SPLIT_GROUPS).map(GroupId) {
        host.store
            .remove_group(group)
            .expect("the store is in memory");
    }
}

fn damage(ring: &SimRing, host: &SimHost, file: &Path, random: &mut ChaCha8Rng) {
    let (disk, damage) = (host.disk(), FileDamage::choose(random));
    ring.record(format!(
        "{} of host {}: {damage:?}",
        file.display(),
        host.number
    ));
    match damage.applied_to(disk.read(file).expect("the file was just listed")) {
        Some(content) => disk.overwrite(file, content),
        None => disk.remove(file).expect("the file was just read"),
    }
}
