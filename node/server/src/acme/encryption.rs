//! Encrypts the private keys in the metadata, because backups and the mirror contain the metadata.
//!
//! The secret is the key of the ring's own authority, which every node has and no backup contains. After a restore or a
//! rotation of that authority, the old keys cannot be decrypted, so the ring replaces them.

use base64::{Engine as _, prelude::BASE64_STANDARD};
use ring::{
    aead::{Aad, CHACHA20_POLY1305, LessSafeKey, NONCE_LEN, Nonce, UnboundKey},
    hkdf::{HKDF_SHA256, Salt},
};
use serde::{Deserialize, Serialize};

/// The random nonce, the ciphertext and its tag, in Base64.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct EncryptedKey(String);

/// The cipher of one ring.
pub(super) struct KeyCipher(LessSafeKey);

impl KeyCipher {
    pub(super) fn new(secret: &[u8]) -> Self {
        let extracted = Salt::new(HKDF_SHA256, b"ringtail acme keys 1").extract(secret);
        let key = extracted
            .expand(&[], &CHACHA20_POLY1305)
            .expect("HKDF can produce 32 bytes");
        Self(LessSafeKey::new(UnboundKey::from(key)))
    }

    pub(super) fn encrypt(&self, key: &[u8]) -> Result<EncryptedKey, String> {
        let (mut nonce, mut bytes) = ([0; NONCE_LEN], key.to_vec());
        getrandom::fill(&mut nonce).map_err(|error| format!("cannot create a nonce: {error}"))?;
        self.0
            .seal_in_place_append_tag(
                Nonce::assume_unique_for_key(nonce),
                Aad::empty(),
                &mut bytes,
            )
            .map_err(|_| "cannot encrypt a private key")?;
        Ok(EncryptedKey(
            BASE64_STANDARD.encode([nonce.as_slice(), bytes.as_slice()].concat()),
        ))
    }

    /// Returns `None` if the key was encrypted with another secret.
    pub(super) fn decrypt(&self, key: &EncryptedKey) -> Option<Vec<u8>> {
        let mut bytes = BASE64_STANDARD.decode(&key.0).ok()?;
        let (nonce, rest) = bytes.split_first_chunk_mut::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        Some(
            self.0
                .open_in_place(nonce, Aad::empty(), rest)
                .ok()?
                .to_vec(),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_secret_decrypts_a_key() {
        let cipher = KeyCipher::new(b"one");
        let encrypted = cipher.encrypt(b"key").unwrap();
        assert_ne!(encrypted, cipher.encrypt(b"key").unwrap());
        assert_eq!(KeyCipher::new(b"one").decrypt(&encrypted).unwrap(), b"key");
        assert_eq!(KeyCipher::new(b"other").decrypt(&encrypted), None);
        assert_eq!(cipher.decrypt(&EncryptedKey::default()), None);
    }
}
