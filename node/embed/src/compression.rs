//! The compressed variants of a web file.

use std::io::{self, Write as _};

use brotli::enc::BrotliEncoderParams;
use flate2::{Compression, write::GzEncoder};

/// How much time the build spends on Brotli.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Effort {
    /// For development builds. Build scripts are not optimized, so the best quality would delay each build.
    Quick,
    /// The smallest output. The size goal of the dashboard applies to it.
    Best,
}

impl Effort {
    /// Returns the effort for Cargo's `OPT_LEVEL`.
    pub(crate) fn for_opt_level(level: &str) -> Self {
        if level == "0" {
            Self::Quick
        } else {
            Self::Best
        }
    }

    fn brotli_quality(self) -> i32 {
        match self {
            Self::Quick => 4,
            Self::Best => 11,
        }
    }
}

/// Returns the file suffix and the bytes of each variant that is smaller than the original.
pub(crate) fn variants(bytes: &[u8], effort: Effort) -> io::Result<Vec<(&'static str, Vec<u8>)>> {
    let parameters = BrotliEncoderParams {
        quality: effort.brotli_quality(),
        size_hint: bytes.len(),
        ..BrotliEncoderParams::default()
    };
    let mut brotli = Vec::new();
    brotli::BrotliCompress(&mut &*bytes, &mut brotli, &parameters)?;
    let mut gzip = GzEncoder::new(Vec::new(), Compression::best());
    gzip.write_all(bytes)?;
    let mut variants = vec![(".br", brotli), (".gz", gzip.finish()?)];
    variants.retain(|(_, variant)| variant.len() < bytes.len());
    Ok(variants)
}

#[cfg(test)]
mod tests {
    use std::io::Read as _;

    use flate2::read::GzDecoder;

    use super::*;

    const TEXT: &[u8] = include_bytes!("lib.rs");

    #[test]
    fn variants_decode_to_the_original() {
        for effort in [Effort::Quick, Effort::Best] {
            let variants = variants(TEXT, effort).unwrap();
            let [(".br", brotli), (".gz", gzip)] = variants.as_slice() else {
                panic!("a variant is missing for {effort:?}");
            };
            let (mut from_brotli, mut from_gzip) = (Vec::new(), Vec::new());
            brotli::BrotliDecompress(&mut brotli.as_slice(), &mut from_brotli).unwrap();
            let mut decoder = GzDecoder::new(gzip.as_slice());
            decoder.read_to_end(&mut from_gzip).unwrap();
            assert_eq!(from_brotli, TEXT);
            assert_eq!(from_gzip, TEXT);
        }
    }

    #[test]
    fn variant_that_saves_nothing_is_left_out() {
        assert!(variants(b"a", Effort::Best).unwrap().is_empty());
    }

    /// The browser test of the first view's size relies on this quality.
    #[test]
    fn optimized_builds_use_the_highest_brotli_quality() {
        for level in ["1", "2", "3", "s", "z"] {
            assert_eq!(Effort::for_opt_level(level).brotli_quality(), 11);
        }
        assert_eq!(Effort::for_opt_level("0"), Effort::Quick);
    }
}
