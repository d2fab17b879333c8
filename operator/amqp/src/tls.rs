//! TLS settings of a client, the same for HTTP and AMQP.

use std::sync::Arc;

use rustls::crypto::ring;
use rustls::pki_types::CertificateDer;
use rustls::pki_types::pem::PemObject;
use rustls::{ClientConfig, RootCertStore};

/// The reason why a CA certificate or a TLS setting cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum TlsError {
    /// The PEM text contains no certificate.
    #[error("there is no certificate in the CA's PEM")]
    Empty,
    /// The text is not valid PEM.
    #[error("the CA's certificate cannot be read: {0}")]
    Pem(String),
    /// The TLS library does not accept the certificate or the setting.
    #[error("the CA's certificate cannot be used: {0}")]
    Tls(#[from] rustls::Error),
}

/// Returns a configuration that trusts certificates issued by the CA in `ca_pem`. Without a CA, no certificate is trusted.
///
/// The function sets the cryptography provider itself: rustls panics where it needs the process-wide default and none is set.
pub fn client_config(ca_pem: Option<&[u8]>) -> Result<ClientConfig, TlsError> {
    let mut roots = RootCertStore::empty();
    if let Some(pem) = ca_pem {
        for certificate in CertificateDer::pem_slice_iter(pem) {
            roots.add(certificate.map_err(|error| TlsError::Pem(error.to_string()))?)?;
        }
        if roots.is_empty() {
            return Err(TlsError::Empty);
        }
    }
    Ok(ClientConfig::builder_with_provider(Arc::new(ring::default_provider()))
        .with_safe_default_protocol_versions()?
        .with_root_certificates(roots)
        .with_no_client_auth())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_ca_without_a_certificate_is_refused() {
        assert!(client_config(None).is_ok());
        assert!(matches!(client_config(Some(b"")), Err(TlsError::Empty)));
        let broken = b"-----BEGIN CERTIFICATE-----\n!\n-----END CERTIFICATE-----\n";
        assert!(matches!(client_config(Some(broken)), Err(TlsError::Pem(_))));
    }
}
