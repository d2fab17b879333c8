//! Creates and checks the certificates that Entente issues: those of Brokers, and that of the admission webhook.
//!
//! Each Broker has a CA of its own, so that a client that trusts one Broker trusts no other. All decisions depend only on the content of the
//! Secrets and on the time: a restart of the operator changes nothing.

use std::net::IpAddr;
use std::time::Duration;

use entente_core::broker::secrets::KeyPair;
use jiff::Timestamp;
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyUsagePurpose,
};
use x509_parser::prelude::{FromDer, GeneralName, X509Certificate};

/// Validity of a CA. Most Brokers are deleted earlier, so that clients with a copy of the CA need no new one.
const CA_VALIDITY: Duration = Duration::from_hours(3650 * 24);
/// A CA whose remaining validity is shorter is renewed. It keeps its key, so that certificates that it signed stay valid.
const CA_RENEWAL_MARGIN: Duration = Duration::from_hours(365 * 24);
const SERVER_VALIDITY: Duration = Duration::from_hours(90 * 24);
/// A certificate is valid from this long before its creation, since clocks differ.
const CLOCK_SKEW: Duration = Duration::from_hours(1);

/// Why a certificate could not be created.
#[derive(Debug, thiserror::Error)]
pub enum CertificateError {
    /// A key could not be generated or read, or the signature failed.
    #[error("a certificate cannot be made: {0}")]
    Make(#[from] rcgen::Error),
}

/// Creates a CA with a new key. `name` becomes the common name of its certificate, for people who read it.
pub fn new_ca(name: &str, now: Timestamp) -> Result<KeyPair, CertificateError> {
    ca_with_key(&rcgen::KeyPair::generate()?, name, now)
}

/// Creates a new certificate for a CA, which keeps its key.
pub fn renew_ca(ca: &KeyPair, name: &str, now: Timestamp) -> Result<KeyPair, CertificateError> {
    ca_with_key(&rcgen::KeyPair::from_pem(&ca.private_key)?, name, now)
}

fn ca_with_key(key: &rcgen::KeyPair, name: &str, now: Timestamp) -> Result<KeyPair, CertificateError> {
    let mut params = CertificateParams::default();
    params.distinguished_name = common_name(name);
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign, KeyUsagePurpose::DigitalSignature];
    set_validity(&mut params, now, CA_VALIDITY);
    let certificate = params.self_signed(key)?;
    Ok(KeyPair { certificate: certificate.pem(), private_key: key.serialize_pem() })
}

/// Issues a server certificate for `hosts`, with a new key.
pub fn issue(ca: &KeyPair, hosts: &[String], now: Timestamp) -> Result<KeyPair, CertificateError> {
    let issuer = Issuer::from_ca_cert_pem(&ca.certificate, rcgen::KeyPair::from_pem(&ca.private_key)?)?;
    let key = rcgen::KeyPair::generate()?;
    let mut params = CertificateParams::new(hosts)?;
    // Clients check the alternative names. The common name has a limit of 64 characters, and a DNS name can be longer.
    params.distinguished_name = common_name("entente");
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth, ExtendedKeyUsagePurpose::ClientAuth];
    set_validity(&mut params, now, SERVER_VALIDITY);
    let certificate = params.signed_by(&key, &issuer)?;
    Ok(KeyPair { certificate: certificate.pem(), private_key: key.serialize_pem() })
}

fn common_name(name: &str) -> DistinguishedName {
    let mut distinguished = DistinguishedName::new();
    distinguished.push(DnType::CommonName, name.chars().take(64).collect::<String>());
    distinguished
}

fn set_validity(params: &mut CertificateParams, now: Timestamp, validity: Duration) {
    let now = rcgen::date_time_ymd(1970, 1, 1) + Duration::from_secs(now.as_second().try_into().unwrap_or(0));
    params.not_before = now - CLOCK_SKEW;
    params.not_after = now + validity;
}

/// The result of a check of a certificate.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Verdict {
    Good,
    /// The certificate has to be replaced, for this reason.
    Replace(&'static str),
}

/// Checks a CA.
///
/// A new CA breaks clients that have a copy of the previous one. So a CA is replaced only if it cannot work any more. If it is merely old
/// ([`CA_IS_OLD`]), [`renew_ca`] is enough.
pub fn check_ca(ca: &KeyPair, now: Timestamp) -> Verdict {
    let Some(der) = der_of(&ca.certificate) else { return Verdict::Replace("its certificate cannot be read") };
    let Ok((_, certificate)) = X509Certificate::from_der(&der) else { return Verdict::Replace("its certificate cannot be read") };
    if !has_key_of(ca, &certificate) {
        return Verdict::Replace("its private key is another one's");
    }
    if !certificate.is_ca() {
        return Verdict::Replace("it is not a CA");
    }
    let margin = i64::try_from(CA_RENEWAL_MARGIN.as_secs()).unwrap_or(i64::MAX);
    if certificate.validity().not_after.timestamp() - now.as_second() < margin {
        return Verdict::Replace(CA_IS_OLD);
    }
    Verdict::Good
}

/// The only reason to replace a CA after which it keeps its key.
pub const CA_IS_OLD: &str = "it ends within a year";

/// Returns when a certificate that Entente issued was created.
pub fn created_at(pem: &str) -> Option<Timestamp> {
    let der = der_of(pem)?;
    let (_, certificate) = X509Certificate::from_der(&der).ok()?;
    let skew = i64::try_from(CLOCK_SKEW.as_secs()).ok()?;
    Timestamp::from_second(certificate.validity().not_before.timestamp() + skew).ok()
}

/// Returns when a certificate expires, or `None` if the text is not a certificate.
pub fn expiry(pem: &str) -> Option<Timestamp> {
    let der = der_of(pem)?;
    let (_, certificate) = X509Certificate::from_der(&der).ok()?;
    Timestamp::from_second(certificate.validity().not_after.timestamp()).ok()
}

/// Returns whether a certificate has expired. A text that is not a certificate counts as expired.
pub fn is_expired(pem: &str, now: Timestamp) -> bool {
    expiry(pem).is_none_or(|expiry| expiry <= now)
}

/// Returns whether two certificates have the same key, or `None` if one of them cannot be parsed.
pub fn has_same_key(one: &str, other: &str) -> Option<bool> {
    let (one, other) = (der_of(one)?, der_of(other)?);
    let key = |der: &[u8]| X509Certificate::from_der(der).ok().map(|(_, certificate)| certificate.public_key().raw.to_vec());
    Some(key(&one)? == key(&other)?)
}

/// Checks a server certificate: its signature, key, names and age.
pub fn check(server: &KeyPair, ca: &str, hosts: &[String], now: Timestamp) -> Verdict {
    let unreadable = Verdict::Replace("it cannot be read");
    let (Some(der), Some(ca)) = (der_of(&server.certificate), der_of(ca)) else { return unreadable };
    let (Ok((_, certificate)), Ok((_, ca))) = (X509Certificate::from_der(&der), X509Certificate::from_der(&ca)) else {
        return unreadable;
    };
    if certificate.verify_signature(Some(ca.public_key())).is_err() {
        return Verdict::Replace("another CA signed it");
    }
    if !has_key_of(server, &certificate) {
        return Verdict::Replace("its private key is another one's");
    }
    if !covers(&certificate, hosts) {
        return Verdict::Replace("it does not cover all names");
    }
    let (from, to) = (certificate.validity().not_before.timestamp(), certificate.validity().not_after.timestamp());
    if now.as_second() >= from + (to - from) / 3 * 2 {
        return Verdict::Replace("two thirds of its life are over");
    }
    Verdict::Good
}

fn der_of(pem: &str) -> Option<Vec<u8>> {
    x509_parser::pem::parse_x509_pem(pem.as_bytes()).ok().map(|(_, pem)| pem.contents)
}

fn has_key_of(pair: &KeyPair, certificate: &X509Certificate<'_>) -> bool {
    rcgen::KeyPair::from_pem(&pair.private_key)
        .is_ok_and(|key| key.public_key_raw() == certificate.public_key().subject_public_key.data.as_ref())
}

fn covers(certificate: &X509Certificate<'_>, hosts: &[String]) -> bool {
    let Ok(Some(names)) = certificate.subject_alternative_name() else { return false };
    let has = |name: GeneralName<'_>| names.value.general_names.contains(&name);
    hosts.iter().all(|host| match host.parse() {
        Ok(IpAddr::V4(address)) => has(GeneralName::IPAddress(&address.octets())),
        Ok(IpAddr::V6(address)) => has(GeneralName::IPAddress(&address.octets())),
        Err(_) => has(GeneralName::DNSName(host)),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: i64 = 1_790_000_000;

    fn after(days: i64) -> Timestamp {
        Timestamp::from_second(NOW + days * 86_400).unwrap()
    }

    fn hosts() -> Vec<String> {
        ["main.messaging.svc", "*.main-nodes.messaging.svc", "localhost", "192.0.2.7", "2001:db8::7"].map(str::to_owned).to_vec()
    }

    #[test]
    fn a_certificate_is_good_for_two_thirds_of_its_validity() {
        let ca = new_ca("messaging/main", after(0)).unwrap();
        let server = issue(&ca, &hosts(), after(0)).unwrap();
        let check = |days| check(&server, &ca.certificate, &hosts(), after(days));
        assert_eq!(check(0), Verdict::Good);
        assert_eq!(check(59), Verdict::Good);
        assert_eq!(check(61), Verdict::Replace("two thirds of its life are over"));
        assert_eq!(check(400), Verdict::Replace("two thirds of its life are over"));
    }

    #[test]
    fn another_ca_or_name_or_key_is_noticed() {
        let ca = new_ca("messaging/main", after(0)).unwrap();
        let server = issue(&ca, &hosts(), after(0)).unwrap();
        let other = new_ca("messaging/main", after(0)).unwrap();
        assert_eq!(check(&server, &other.certificate, &hosts(), after(0)), Verdict::Replace("another CA signed it"));
        let mut more = hosts();
        more.push("main.other.svc".into());
        assert_eq!(check(&server, &ca.certificate, &more, after(0)), Verdict::Replace("it does not cover all names"));
        let mixed = KeyPair { private_key: other.private_key.clone(), ..server };
        assert_eq!(check(&mixed, &ca.certificate, &hosts(), after(0)), Verdict::Replace("its private key is another one's"));
        let garbage = KeyPair { certificate: "x".into(), private_key: "y".into() };
        assert_eq!(check(&garbage, &ca.certificate, &hosts(), after(0)), Verdict::Replace("it cannot be read"));
        assert_eq!(check_ca(&garbage, after(0)), Verdict::Replace("its certificate cannot be read"));
    }

    #[test]
    fn a_renewed_ca_still_verifies_what_it_signed() {
        let ca = new_ca("messaging/main", after(0)).unwrap();
        assert_eq!(check_ca(&ca, after(0)), Verdict::Good);
        assert_eq!(check_ca(&ca, after(3400)), Verdict::Replace(CA_IS_OLD));
        let server = issue(&ca, &hosts(), after(3400)).unwrap();
        let renewed = renew_ca(&ca, "messaging/main", after(3400)).unwrap();
        assert_eq!(check_ca(&renewed, after(3400)), Verdict::Good);
        assert_eq!(check(&server, &renewed.certificate, &hosts(), after(3400)), Verdict::Good);
    }

    #[test]
    fn a_server_certificate_is_no_ca() {
        let ca = new_ca("messaging/main", after(0)).unwrap();
        let server = issue(&ca, &hosts(), after(0)).unwrap();
        assert_eq!(check_ca(&server, after(0)), Verdict::Replace("it is not a CA"));
    }
}
