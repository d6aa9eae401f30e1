//! Unpacks the CSV files of a ZIP archive in memory.

use std::io::{self, Read};

use flate2::bufread::DeflateDecoder;
use rawzip::{CompressionMethod, ZipArchive, ZipSliceEntry};
use ringtail_table::preview;

use crate::TotalsError;

pub(crate) const FILES_MAX: usize = 200;
pub(crate) const UNPACKED_BYTES_MAX: u64 = 256 << 20;

pub(crate) fn is_zip(file: &[u8]) -> bool {
    matches!(file, [b'P', b'K', 3, 4, ..] | [b'P', b'K', 5, 6, ..])
}

/// Calls `each` with the name and the contents of each CSV file.
pub(crate) fn for_each_csv(
    file: &[u8],
    mut each: impl FnMut(&str, &[u8]) -> Result<(), TotalsError>,
) -> Result<(), TotalsError> {
    let archive = ZipArchive::from_slice(file).map_err(unreadable)?;
    let (mut entries, mut files, mut bytes) = (archive.entries(), 0, 0_u64);
    while let Some(entry) = entries.next_entry().map_err(unreadable)? {
        let path = String::from_utf8_lossy(entry.file_path().as_ref()).into_owned();
        let name = path.rsplit(['/', '\\']).next().unwrap_or_default();
        // macOS adds a hidden file with the attributes of each file.
        if name.starts_with('.') || !name.to_lowercase().ends_with(".csv") {
            continue;
        }
        let size = entry.uncompressed_size_hint();
        (files, bytes) = (files + 1, bytes.saturating_add(size));
        if files > FILES_MAX || bytes > UNPACKED_BYTES_MAX {
            return Err(TotalsError::ZipTooLarge);
        }
        let packed = archive.get_entry(entry.wayfinder()).map_err(unreadable)?;
        each(
            &preview(name),
            &unpack(&packed, entry.compression_method(), size).map_err(unreadable)?,
        )?;
    }
    match files {
        0 => Err(unreadable(
            "it has no CSV file; if it is a workbook, save the table as CSV",
        )),
        _ => Ok(()),
    }
}

fn unpack(entry: &ZipSliceEntry<'_>, method: CompressionMethod, size: u64) -> io::Result<Vec<u8>> {
    let reader: Box<dyn Read> = match method {
        CompressionMethod::STORE => Box::new(entry.data()),
        CompressionMethod::DEFLATE => Box::new(DeflateDecoder::new(entry.data())),
        _ => {
            return Err(io::Error::other(
                "its compression is not supported; unpack it first",
            ));
        }
    };
    let mut contents = Vec::new();
    // If the stated size is too small, the extra byte fails the verification.
    entry
        .verifying_reader(reader.take(size + 1))
        .read_to_end(&mut contents)?;
    Ok(contents)
}

fn unreadable(error: impl ToString) -> TotalsError {
    TotalsError::Zip(error.to_string())
}
