//! The format of queued events.
//!
//! A batch is a sequence of records. A record has the length and the CRC-32C of its content, each as four bytes in
//! little-endian order, and then a `ringtail.v1.Event`.

use prost::Message as _;

use crate::Event;

const HEADER_BYTES: usize = 8;

/// Returns the record of an event.
pub(crate) fn encode(event: &Event) -> Vec<u8> {
    let content = event.encode_to_vec();
    // The queue rejects a record that is too long for this field.
    let length = u32::try_from(content.len()).unwrap_or(u32::MAX);
    let checksum = crc32c::crc32c(&content);
    [
        length.to_le_bytes().as_slice(),
        &checksum.to_le_bytes(),
        &content,
    ]
    .concat()
}

/// Returns the events of all intact records, and the total size of those records.
///
/// A record with a wrong checksum is skipped. Decoding ends at an impossible length, which a torn write leaves.
pub(crate) fn decode(mut records: &[u8]) -> (Vec<Event>, u64) {
    let (mut events, mut intact_bytes) = (Vec::new(), 0);
    while let Some((checksum, content, rest)) = split_first(records) {
        records = rest;
        if crc32c::crc32c(content) == checksum
            && let Ok(event) = Event::decode(content)
        {
            events.push(event);
            intact_bytes += (HEADER_BYTES + content.len()) as u64;
        }
    }
    (events, intact_bytes)
}

fn split_first(records: &[u8]) -> Option<(u32, &[u8], &[u8])> {
    let (length, rest) = records.split_first_chunk()?;
    let (checksum, rest) = rest.split_first_chunk()?;
    let (content, rest) = rest.split_at_checked(u32::from_le_bytes(*length) as usize)?;
    // Every event has an id, so an empty record is a range of zeros that was never written.
    (!content.is_empty()).then_some((u32::from_le_bytes(*checksum), content, rest))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn events() -> [Event; 3] {
        ["a", "b", "c"].map(|name| Event {
            name: name.to_owned(),
            ..Event::default()
        })
    }

    #[test]
    fn the_format_is_stable() {
        let checksum = crc32c::crc32c(b"\x12\x01a").to_le_bytes();
        let expected = [b"\x03\0\0\0".as_slice(), &checksum, b"\x12\x01a"].concat();
        assert_eq!(encode(&events()[0]), expected);
    }

    #[test]
    fn a_torn_tail_loses_only_the_incomplete_record() {
        let records = events().map(|event| encode(&event)).concat();
        let size = records.len() / 3;
        for (end, zeros) in (0..=records.len()).flat_map(|end| [(end, 0), (end, 64)]) {
            let torn = [&records[..end], &vec![0; zeros]].concat();
            let complete = end / size;
            let expected = (events()[..complete].to_vec(), (complete * size) as u64);
            assert_eq!(decode(&torn), expected, "{end}");
        }
    }

    #[test]
    fn a_flipped_bit_never_yields_a_wrong_event() {
        let records = events().map(|event| encode(&event)).concat();
        let size = records.len() / 3;
        for bit in 0..records.len() * 8 {
            let mut damaged = records.clone();
            damaged[bit / 8] ^= 1 << (bit % 8);
            let (decoded, _) = decode(&damaged);
            let mut others = events().to_vec();
            others.remove(bit / 8 / size);
            let is_in_length = bit / 8 % size < 4;
            assert!(decoded.iter().all(|event| others.contains(event)), "{bit}");
            assert!(is_in_length || decoded == others, "{bit}");
        }
    }
}
