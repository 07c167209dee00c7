//! A TLS client whose bytes are the same in every run.
//!
//! Its keys are constants, and it accepts any certificate: it only ever reaches simulated machines.

use std::io::{ErrorKind, Read, Write};
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use ring::agreement::{self, EphemeralPrivateKey, UnparsedPublicKey};
use rustls::client::Resumption;
use rustls::client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier};
use rustls::crypto::{
    ActiveKeyExchange, CryptoProvider, GetRandomFailed, SecureRandom, SharedSecret, SupportedKxGroup,
};
use rustls::pki_types::{CertificateDer, ServerName, UnixTime};
use rustls::time_provider::TimeProvider;
use rustls::{ClientConfig, ClientConnection, DigitallySignedStruct, Error, NamedGroup, SignatureScheme};

/// Every random byte.
const BYTE: u8 = 0x5a;

static CONFIG: LazyLock<Arc<ClientConfig>> = LazyLock::new(|| {
    let kx_groups: Vec<&dyn SupportedKxGroup> = GROUPS.iter().map(|group| group as _).collect();
    #[allow(deprecated)] // It lacks post-quantum algorithms, which constant keys have no use for.
    let usual = rustls::crypto::ring::default_provider();
    let provider = CryptoProvider { kx_groups, secure_random: &Constant, ..usual };
    let builder = ClientConfig::builder_with_details(Arc::new(provider), Arc::new(Constant));
    let builder = builder.with_safe_default_protocol_versions().expect("the provider has suites for both versions");
    let mut config = builder.dangerous().with_custom_certificate_verifier(Arc::new(Constant)).with_no_client_auth();
    // A session must not outlive its run.
    config.resumption = Resumption::disabled();
    // `ring` detects the processor's features once, with `cpuid`.
    shaketable_guest::unrestricted(&mut || drop(GROUPS[0].start()));
    Arc::new(config)
});

pub(super) struct Tls(ClientConnection);

impl Tls {
    pub(super) fn new(host: &str) -> Result<Tls, String> {
        let name = ServerName::try_from(host.to_owned()).map_err(|error| error.to_string())?;
        let mut connection = ClientConnection::new(Arc::clone(&CONFIG), name).map_err(|error| error.to_string())?;
        connection.set_buffer_limit(None);
        Ok(Tls(connection))
    }

    /// Returns whether the handshake has ended. No data is sent before.
    pub(super) fn is_established(&self) -> bool {
        !self.0.is_handshaking()
    }

    pub(super) fn write(&mut self, bytes: &[u8]) {
        self.0.writer().write_all(bytes).expect("the buffer has no limit");
    }

    /// Returns the records to send.
    pub(super) fn take_records(&mut self) -> Vec<u8> {
        let mut records = Vec::new();
        while self.0.wants_write() && self.0.write_tls(&mut records).is_ok() {}
        records
    }

    /// Appends the data in these records. Returns whether the server has closed the session.
    pub(super) fn read(&mut self, mut records: &[u8], into: &mut Vec<u8>) -> Result<bool, String> {
        while !records.is_empty() {
            self.0.read_tls(&mut records).map_err(|error| error.to_string())?;
            self.0.process_new_packets().map_err(|error| error.to_string())?;
            match self.0.reader().read_to_end(into) {
                Ok(_) => return Ok(true),
                Err(error) if error.kind() == ErrorKind::WouldBlock => {}
                Err(error) => return Err(error.to_string()),
            }
        }
        Ok(false)
    }
}

/// Replaces the host's randomness, clock and trusted certificates.
#[derive(Debug)]
struct Constant;

impl SecureRandom for Constant {
    fn fill(&self, bytes: &mut [u8]) -> Result<(), GetRandomFailed> {
        bytes.fill(BYTE);
        Ok(())
    }
}

impl TimeProvider for Constant {
    fn current_time(&self) -> Option<UnixTime> {
        Some(UnixTime::since_unix_epoch(Duration::ZERO))
    }
}

impl ServerCertVerifier for Constant {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        use SignatureScheme::*;
        let elliptic = [ECDSA_NISTP256_SHA256, ECDSA_NISTP384_SHA384, ECDSA_NISTP521_SHA512, ED25519];
        [&elliptic[..], &[RSA_PSS_SHA256, RSA_PSS_SHA384, RSA_PKCS1_SHA256, RSA_PKCS1_SHA384]].concat()
    }
}

/// A group for key exchange. Those of `rustls` take their keys from the host's generator.
#[derive(Debug)]
struct Group(NamedGroup, &'static agreement::Algorithm);

static GROUPS: [Group; 3] = [
    Group(NamedGroup::X25519, &agreement::X25519),
    Group(NamedGroup::secp256r1, &agreement::ECDH_P256),
    Group(NamedGroup::secp384r1, &agreement::ECDH_P384),
];

impl SupportedKxGroup for Group {
    fn start(&self) -> Result<Box<dyn ActiveKeyExchange>, Error> {
        #[allow(deprecated)] // `ring` has no other way to a chosen key.
        let generator = ring::test::rand::FixedByteRandom { byte: BYTE };
        let private = EphemeralPrivateKey::generate(self.1, &generator).or(Err(GetRandomFailed))?;
        let public = private.compute_public_key().or(Err(GetRandomFailed))?;
        Ok(Box::new(KeyExchange { group: self.0, private, public }))
    }

    fn name(&self) -> NamedGroup {
        self.0
    }
}

struct KeyExchange {
    group: NamedGroup,
    private: EphemeralPrivateKey,
    public: agreement::PublicKey,
}

impl ActiveKeyExchange for KeyExchange {
    fn complete(self: Box<Self>, peer: &[u8]) -> Result<SharedSecret, Error> {
        let peer = UnparsedPublicKey::new(self.private.algorithm(), peer);
        let secret = agreement::agree_ephemeral(self.private, &peer, |secret| SharedSecret::from(secret));
        secret.or(Err(rustls::PeerMisbehaved::InvalidKeyShare.into()))
    }

    fn pub_key(&self) -> &[u8] {
        self.public.as_ref()
    }

    fn group(&self) -> NamedGroup {
        self.group
    }
}

#[cfg(test)]
mod tests {
    use rustls::pki_types::PrivatePkcs8KeyDer;
    use rustls::sign::{CertifiedKey, SingleCertAndKey};
    use rustls::{ServerConfig, ServerConnection, SupportedProtocolVersion, version};

    use super::*;

    /// Returns the client's records in an exchange with a server of this version.
    fn exchange(version: &'static SupportedProtocolVersion) -> Vec<u8> {
        let ed25519 = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
        let key = PrivatePkcs8KeyDer::from([&ed25519[..], &[7; 32]].concat());
        let provider = Arc::clone(CONFIG.crypto_provider());
        let key = provider.key_provider.load_private_key(key.into()).unwrap();
        let identity = SingleCertAndKey::from(CertifiedKey::new(vec![b"no certificate".to_vec().into()], key));
        let builder = ServerConfig::builder_with_details(provider, Arc::new(Constant));
        let config = builder.with_protocol_versions(&[version]).unwrap().with_no_client_auth();
        let mut config = config.with_cert_resolver(Arc::new(identity));
        // With the same generator, its session would get the ID that the client has chosen.
        config.session_storage = Arc::new(rustls::server::NoServerSessionStorage {});
        let mut server = ServerConnection::new(Arc::new(config)).unwrap();
        server.writer().write_all(b"response").unwrap();
        let mut client = Tls::new("n1").unwrap();
        client.write(b"request");
        let (mut sent, mut request, mut response) = (Vec::new(), Vec::new(), Vec::new());
        for round in 0..3 {
            assert!(round > 0 || !client.is_established());
            let records = client.take_records();
            server.read_tls(&mut &records[..]).unwrap();
            server.process_new_packets().unwrap();
            sent.extend(records);
            let mut records = Vec::new();
            server.write_tls(&mut records).unwrap();
            assert_eq!(client.read(&records, &mut response), Ok(false));
        }
        drop(server.reader().read_to_end(&mut request));
        assert_eq!((&request[..], &response[..]), (&b"request"[..], &b"response"[..]));
        sent
    }

    #[test]
    fn both_versions_carry_data_in_the_same_bytes_each_time() {
        for version in [&version::TLS12, &version::TLS13] {
            assert_eq!(exchange(version), exchange(version));
        }
    }
}
