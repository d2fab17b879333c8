//! Passwords, and the hashes that the broker stores.

use std::fmt;

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use sha2::{Digest, Sha256};

/// RabbitMQ's name of the hash algorithm.
pub const HASHING_ALGORITHM: &str = "rabbit_password_hashing_sha256";
const SALT: usize = 4;

/// Password. `Debug` does not show the text, because debug output is logged (invariant I8).
#[derive(Clone, PartialEq, Eq)]
pub struct Password(String);

impl Password {
    pub fn new(text: String) -> Self {
        Self(text)
    }

    /// Returns the text.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for Password {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Password")
    }
}

/// Password hash in RabbitMQ's form: base64 of a salt of four bytes, followed by the SHA-256 of salt and password.
#[derive(Clone, PartialEq, Eq)]
pub struct PasswordHash(String);

impl PasswordHash {
    /// Wraps a hash that was read from the broker.
    pub fn new(text: String) -> Self {
        Self(text)
    }

    /// Returns the hash of a user's password.
    ///
    /// The salt is derived from the user's name. So a password always has the same hash, and a comparison shows drift. A
    /// random salt protects weak passwords against precomputed tables. Entente's passwords are random texts of more than
    /// 230 bits and need no such protection.
    pub fn of(user: &str, password: &Password) -> Self {
        let salt = Sha256::digest(user.as_bytes());
        let salt = &salt[..SALT];
        let mut hash = Sha256::new();
        hash.update(salt);
        hash.update(password.reveal().as_bytes());
        Self(STANDARD.encode([salt, hash.finalize().as_slice()].concat()))
    }

    /// Returns the text for a request.
    pub fn reveal(&self) -> &str {
        &self.0
    }
}

impl fmt::Debug for PasswordHash {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("PasswordHash")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_hash_is_of_rabbitmqs_form() {
        let hash = PasswordHash::of("shop.web.1", &Password::new("sesame".into()));
        let bytes = STANDARD.decode(hash.reveal()).unwrap();
        assert_eq!(bytes.len(), SALT + 32);
        let mut expected = Sha256::new();
        expected.update(&bytes[..SALT]);
        expected.update(b"sesame");
        assert_eq!(&bytes[SALT..], expected.finalize().as_slice());
    }

    #[test]
    fn a_hash_is_of_its_user_and_password() {
        let of = |user: &str, password: &str| PasswordHash::of(user, &Password::new(password.into()));
        assert_eq!(of("a", "x"), of("a", "x"));
        assert_ne!(of("a", "x"), of("a", "y"));
        assert_ne!(of("a", "x"), of("b", "x"));
    }

    #[test]
    fn i8_neither_is_debugged() {
        let password = Password::new("sesame".into());
        assert!(!format!("{password:?}").contains("sesame"));
        let hash = PasswordHash::of("a", &password);
        assert!(!format!("{hash:?}").contains(hash.reveal()));
    }
}
