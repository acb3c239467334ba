//! Tests with certificates of version 1, which are made by removing the version field and signing again.

use std::time::Duration;

use rcgen::{BasicConstraints, CertificateParams, DnType, IsCa, Issuer, KeyPair, SigningKey};
use rustls::{ClientConfig, ServerConfig};
use tokio_rustls::{TlsAcceptor, TlsConnector};
use x509_cert::der::asn1::{AnyRef, BitStringRef};
use x509_cert::der::{Encode, Tag};

use super::*;

struct Made {
    params: CertificateParams,
    key: KeyPair,
    certificate: CertificateDer<'static>,
}

fn make(name: &str, by: Option<&Made>, edit: impl FnOnce(&mut CertificateParams)) -> Made {
    let (mut params, key) = (CertificateParams::default(), KeyPair::generate().unwrap());
    params.distinguished_name.push(DnType::CommonName, name);
    edit(&mut params);
    let signed = match by {
        Some(by) => params.signed_by(&key, &Issuer::from_params(&by.params, &by.key)),
        None => params.self_signed(&key),
    };
    Made { certificate: signed.unwrap().der().clone(), params, key }
}

fn authority(name: &str, by: Option<&Made>) -> Made {
    make(name, by, |params| params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained))
}

fn version_1(name: &str, by: &Made) -> Made {
    let made = make(name, Some(by), |_| ());
    let parts = Vec::<AnyRef<'_>>::from_der(&made.certificate).unwrap();
    let signed = parts[0].decode_as::<Vec<AnyRef<'_>>>().unwrap()[1..7].to_vec().to_der().unwrap();
    let signature = BitStringRef::from_bytes(&by.key.sign(&signed).unwrap()).unwrap().to_der().unwrap();
    let all = [signed, parts[1].to_der().unwrap(), signature].concat();
    let certificate = CertificateDer::from(AnyRef::new(Tag::Sequence, &all).unwrap().to_der().unwrap());
    assert!(ParsedCertificate::try_from(&certificate).is_err());
    Made { certificate, ..made }
}

#[derive(Debug)]
struct VerifyFull(RootCertStore);

impl ServerPolicy for VerifyFull {
    fn check(&self, presented: &Presented<'_>, host: &ServerName<'_>) -> Result<(), Error> {
        presented.check_issuer(&self.0).and_then(|()| presented.check_host(host, &self.0))
    }
}

fn roots(root: &Made) -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add(root.certificate.clone()).unwrap();
    roots
}

fn accepts(root: &Made, chain: &[CertificateDer<'static>], host: &str) -> bool {
    let presented = Presented { certificate: &chain[0], intermediates: &chain[1..], now: UnixTime::now() };
    VerifyFull(roots(root)).check(&presented, &host.try_into().unwrap()).is_ok()
}

#[test]
fn version_1_needs_a_valid_path_like_any_certificate() {
    let root = authority("root", None);
    let between = authority("between", Some(&root));
    let server = version_1("db.test", &between);
    let chain = [server.certificate.clone(), between.certificate.clone()];
    assert!(accepts(&root, &chain, "db.test"));
    assert!(!accepts(&root, &chain[..1], "db.test"));
    assert!(!accepts(&authority("root", None), &chain, "db.test"));
    let now = UnixTime::since_unix_epoch(Duration::from_secs(1 << 37));
    assert!(
        Presented { certificate: &chain[0], intermediates: &chain[1..], now }
            .check_issuer(&roots(&root))
            .is_err()
    );
    let by_server =
        [version_1("x.test", &server).certificate, as_version_3(&chain[0]).into_owned(), chain[1].clone()];
    assert!(!accepts(&root, &by_server, "x.test"), "a server is no authority");
}

#[test]
fn the_common_name_counts_only_without_alternative_names() {
    let root = authority("root", None);
    for (name, host, expected) in [
        ("DB.test", "db.test", true),
        ("db.test", "other.test", false),
        ("*.db.test", "a.db.test", true),
        ("*.db.test", "a.b.db.test", false),
        ("127.0.0.1", "127.0.0.1", true),
        ("*.0.0.1", "127.0.0.1", false),
    ] {
        assert_eq!(accepts(&root, &[version_1(name, &root).certificate], host), expected, "{name} {host}");
    }
    let other = rcgen::SanType::DnsName("other.test".try_into().unwrap());
    let chain = [make("db.test", Some(&root), |params| params.subject_alt_names.push(other)).certificate];
    assert!(accepts(&root, &chain, "other.test") && !accepts(&root, &chain, "db.test"));
}

#[tokio::test]
async fn both_sides_of_a_handshake_can_have_version_1() {
    let root = authority("root", None);
    let (server, client) = (version_1("db.test", &root), version_1("ann", &root));
    let pair = |of: &Made, key: &Made| {
        identity(vec![of.certificate.clone()], key.key.serialize_der().try_into().unwrap())
    };
    assert!(pair(&server, &client).is_err());
    for version in rustls::ALL_VERSIONS {
        let provider = Arc::new(aws_lc_rs::default_provider());
        let serving = ServerConfig::builder_with_provider(provider.clone())
            .with_protocol_versions(&[version])
            .unwrap()
            .with_client_cert_verifier(optional_client_verifier(roots(&root), Vec::new()).unwrap())
            .with_cert_resolver(pair(&server, &server).unwrap());
        let connecting = ClientConfig::builder_with_provider(provider)
            .with_protocol_versions(&[version])
            .unwrap()
            .dangerous()
            .with_custom_certificate_verifier(server_verifier(VerifyFull(roots(&root))))
            .with_client_cert_resolver(pair(&client, &client).unwrap());
        let (near, far) = tokio::io::duplex(1 << 16);
        let (near, far) = tokio::join!(
            TlsConnector::from(Arc::new(connecting)).connect("db.test".try_into().unwrap(), near),
            TlsAcceptor::from(Arc::new(serving)).accept(far)
        );
        let (_near, far) = (near.unwrap(), far.unwrap());
        assert_eq!(common_name(&far.get_ref().1.peer_certificates().unwrap()[0]).as_deref(), Some("ann"));
    }
}
