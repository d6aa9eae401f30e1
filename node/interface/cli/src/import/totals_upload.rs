//! Turns the files and folders of an export into request bodies.

use std::{
    fs::{self, File},
    io::{self, Read},
    path::{Path, PathBuf},
};

use flate2::{Compression, write::DeflateEncoder};
use rawzip::{CompressionMethod, ZipArchiveWriter};
use ringtail_api_model::TOTALS_FILE_BYTES_MAX;

use crate::exit::ExitError;

const BYTES_MAX: u64 = TOTALS_FILE_BYTES_MAX as u64;

/// The body of one import.
pub(super) struct TotalsUpload {
    pub(super) name: String,
    pub(super) bytes: Vec<u8>,
}

impl TotalsUpload {
    /// Returns an upload for each ZIP archive, and one for all other files, so that they are undone together.
    pub(super) fn read_all(paths: &[PathBuf]) -> Result<Vec<Self>, ExitError> {
        let (archives, others): (Vec<_>, Vec<_>) =
            paths.iter().partition(|path| has_extension(path, "zip"));
        let mut uploads = archives
            .into_iter()
            .map(|path| Self::read(path))
            .collect::<Result<Vec<_>, _>>()?;
        let needs_packing = |path: &Path| {
            path.metadata()
                .is_ok_and(|file| file.is_dir() || file.len() > BYTES_MAX)
        };
        uploads.extend(match others.as_slice() {
            [] => None,
            [only] if !needs_packing(only) => Some(Self::read(only)?),
            [only] => Some(Self::pack(name_of(only), &others)?),
            [first, rest @ ..] => Some(Self::pack(
                format!("{} and {} more", name_of(first), rest.len()),
                &others,
            )?),
        });
        Ok(uploads)
    }

    fn read(path: &Path) -> Result<Self, ExitError> {
        let mut bytes = Vec::new();
        let read =
            File::open(path).and_then(|file| file.take(BYTES_MAX + 1).read_to_end(&mut bytes));
        read.map_err(|error| file_error(path, error))?;
        Self::new(name_of(path), bytes, "unpack it and import the folder")
    }

    fn pack(name: String, paths: &[&PathBuf]) -> Result<Self, ExitError> {
        let mut archive = ZipArchiveWriter::new(Vec::new());
        for path in paths {
            for file in csv_files(path).map_err(|error| file_error(path, error))? {
                add_file(&mut archive, &file).map_err(|error| file_error(&file, error))?;
            }
        }
        let bytes = archive
            .finish()
            .map_err(|error| ExitError::failure(error.to_string()))?;
        Self::new(name, bytes, "import fewer files or dates at a time")
    }

    fn new(name: String, bytes: Vec<u8>, advice: &str) -> Result<Self, ExitError> {
        if bytes.len() > TOTALS_FILE_BYTES_MAX {
            Err(ExitError::failure(format!(
                "{name} is larger than {} MiB; {advice}",
                BYTES_MAX >> 20
            )))
        } else {
            Ok(Self { name, bytes })
        }
    }
}

/// Returns the CSV files in a folder, or the path itself if it is a file.
fn csv_files(path: &Path) -> io::Result<Vec<PathBuf>> {
    if !path.is_dir() {
        return Ok(vec![path.to_owned()]);
    }
    let mut files = fs::read_dir(path)?
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    files.retain(|file| has_extension(file, "csv"));
    files.sort();
    if files.is_empty() {
        Err(io::Error::other("the folder has no CSV file"))
    } else {
        Ok(files)
    }
}

fn add_file(
    archive: &mut ZipArchiveWriter<Vec<u8>>,
    path: &Path,
) -> Result<(), Box<dyn std::error::Error>> {
    // The server reads only the CSV files of an archive.
    let name = name_of(path)
        + if has_extension(path, "csv") {
            ""
        } else {
            ".csv"
        };
    let (mut entry, config) = archive
        .new_file(name.as_str())
        .compression_method(CompressionMethod::DEFLATE)
        .start()?;
    let mut writer = config.wrap(DeflateEncoder::new(&mut entry, Compression::default()));
    io::copy(&mut File::open(path)?, &mut writer)?;
    let (encoder, descriptor) = writer.finish()?;
    encoder.finish()?;
    entry.finish(descriptor)?;
    Ok(())
}

fn has_extension(path: &Path, extension: &str) -> bool {
    path.extension()
        .is_some_and(|found| found.eq_ignore_ascii_case(extension))
}

fn name_of(path: &Path) -> String {
    path.file_name()
        .unwrap_or(path.as_os_str())
        .to_string_lossy()
        .into_owned()
}

fn file_error(path: &Path, error: impl std::fmt::Display) -> ExitError {
    ExitError::failure(format!("{}: {error}", path.display()))
}
