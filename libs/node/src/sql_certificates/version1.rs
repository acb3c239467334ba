//! Lets rustls-webpki verify X.509 version 1 certificates, which `openssl x509 -req` writes before OpenSSL 3.2.
//!
//! Such a certificate differs from one of version 3 without extensions only in that it has no version field.
//! The library is given the certificate with that field, and signature algorithms that also try the signed part
//! without it. Paths, validity, constraints and revocation are thus still checked by the library. Without
//! extensions, a certificate cannot act as an intermediate authority.

use std::sync::LazyLock;

use rustls::crypto::{WebPkiSupportedAlgorithms, aws_lc_rs};
use rustls::pki_types::{
    AlgorithmIdentifier, CertificateDer, InvalidSignature, SignatureVerificationAlgorithm,
};
use x509_cert::der::asn1::AnyRef;
use x509_cert::der::{Decode, Encode, Tag};

/// The encoding of `version [0] EXPLICIT INTEGER` for version 3.
const VERSION_3: &[u8] = &[0xa0, 3, 2, 1, 2];

fn sequence(parts: &[&[u8]]) -> Option<Vec<u8>> {
    AnyRef::new(Tag::Sequence, &parts.concat()).ok()?.to_der().ok()
}

/// Adds the version field to a certificate of version 1. Returns any other certificate unchanged.
pub(super) fn as_version_3<'a>(certificate: &'a CertificateDer<'_>) -> CertificateDer<'a> {
    let converted = || {
        let parts = Vec::<AnyRef<'_>>::from_der(certificate).ok()?;
        let [signed, algorithm, signature] = parts[..] else { return None };
        if signed.value().first() == VERSION_3.first() {
            return None;
        }
        let signed = sequence(&[VERSION_3, signed.value()])?;
        sequence(&[&signed[..], &algorithm.to_der().ok()?[..], &signature.to_der().ok()?[..]])
    };
    converted().map_or_else(|| CertificateDer::from(&certificate[..]), CertificateDer::from)
}

#[derive(Debug)]
struct EitherVersion(&'static dyn SignatureVerificationAlgorithm);

impl SignatureVerificationAlgorithm for EitherVersion {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        self.0.verify_signature(key, message, signature).or_else(|invalid| {
            let fields =
                AnyRef::from_der(message).ok().and_then(|signed| signed.value().strip_prefix(VERSION_3));
            let original = fields.and_then(|fields| sequence(&[fields])).ok_or(invalid)?;
            self.0.verify_signature(key, &original, signature)
        })
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        self.0.public_key_alg_id()
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        self.0.signature_alg_id()
    }
}

/// Returns the algorithms that verify the results of [`as_version_3`]. Those for handshakes are unchanged.
pub(super) fn algorithms() -> WebPkiSupportedAlgorithms {
    static ALGORITHMS: LazyLock<WebPkiSupportedAlgorithms> = LazyLock::new(|| {
        let standard = aws_lc_rs::default_provider().signature_verification_algorithms;
        let mut all: Vec<&'static dyn SignatureVerificationAlgorithm> = Vec::new();
        for algorithm in standard.all {
            all.push(Box::leak(Box::new(EitherVersion(*algorithm))));
        }
        WebPkiSupportedAlgorithms { all: all.leak(), ..standard }
    });
    *ALGORITHMS
}
