//! Lists the images of an OCI layout or a `docker save` archive.

use std::collections::BTreeMap;
use std::io::Read;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::config::nullable;
use super::store::Store;
use super::stream::sha256;
use super::{Budget, Config, Context, Error};

pub(super) const OCI_INDEX: &str = "index.json";
pub(super) const DOCKER_MANIFEST: &str = "manifest.json";

/// The annotations that name an image, the most complete first.
const NAME_ANNOTATIONS: [&str; 2] = ["io.containerd.image.name", "org.opencontainers.image.ref.name"];

/// No valid reference is longer.
const MAX_NAME: usize = 512;

const CONFIG_TYPES: [&str; 2] =
    ["application/vnd.oci.image.config.v1+json", "application/vnd.docker.container.image.v1+json"];

/// An image that is not unpacked yet.
#[derive(Clone, Default, Deserialize, Serialize)]
pub(super) struct Listing {
    /// References, or in an OCI layout also bare tags.
    pub(super) names: Vec<String>,
    /// The digests of its manifest, and of the indexes that lead to it.
    pub(super) manifests: Vec<String>,
    pub(super) digest: String,
    /// For example, `linux/amd64`.
    pub(super) platform: String,
    pub(super) variant: String,
    pub(super) config: Config,
    pub(super) layers: Vec<Layer>,
}

#[derive(Clone, Deserialize, Serialize)]
pub(super) struct Layer {
    pub(super) file: String,
    /// The digest of the uncompressed data.
    pub(super) diff_id: String,
}

/// An OCI index or image manifest.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Manifest {
    #[serde(deserialize_with = "nullable")]
    manifests: Vec<Descriptor>,
    config: Option<Descriptor>,
    #[serde(deserialize_with = "nullable")]
    layers: Vec<Descriptor>,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Descriptor {
    media_type: Option<String>,
    digest: String,
    #[serde(default, deserialize_with = "nullable")]
    annotations: BTreeMap<String, String>,
}

#[derive(Deserialize)]
#[serde(rename_all = "PascalCase")]
struct DockerManifest {
    config: String,
    #[serde(default, deserialize_with = "nullable")]
    repo_tags: Vec<String>,
    #[serde(default, deserialize_with = "nullable")]
    layers: Vec<String>,
}

#[derive(Deserialize)]
struct Configuration {
    os: String,
    created: Option<String>,
    architecture: String,
    variant: Option<String>,
    config: Option<Config>,
    rootfs: RootFs,
}

#[derive(Deserialize)]
struct RootFs {
    #[serde(default, deserialize_with = "nullable")]
    diff_ids: Vec<String>,
}

fn is_hash(text: &str) -> bool {
    text.len() == 64 && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

pub(super) fn hash_of(digest: &str) -> Result<&str, Error> {
    let hash = digest.strip_prefix("sha256:").filter(|hash| is_hash(hash));
    hash.ok_or_else(|| Error::new(format!("`{digest:.80}` is not a SHA-256 digest")))
}

pub(super) fn verify(digest: &str, actual_hash: &str) -> Result<(), Error> {
    if hash_of(digest)? == actual_hash {
        return Ok(());
    }
    Err(Error::new(format!("the content does not match the digest {digest}")).help("save the image again"))
}

impl Descriptor {
    fn file(&self) -> Result<String, Error> {
        hash_of(&self.digest).map(|hash| format!("blobs/sha256/{hash}"))
    }
}

/// Returns the images of a store. One that has both formats lists each image twice.
pub(super) fn read(store: &Store) -> Result<Vec<Listing>, Error> {
    let mut reader = Reader { store, documents: Budget::DOCUMENTS, bytes: Budget::JSON, images: Vec::new() };
    if store.contains(DOCKER_MANIFEST) {
        for image in reader.document::<Vec<DockerManifest>>(DOCKER_MANIFEST)?.0 {
            reader.image(&image.config, image.layers, Listing { names: image.repo_tags, ..Listing::default() })?;
        }
    } else if !store.contains(OCI_INDEX) {
        return Err(Error::new(format!("the archive has no {DOCKER_MANIFEST} or {OCI_INDEX}"))
            .help("create it with `docker save`, or extract a root file system into a directory"));
    }
    if store.contains(OCI_INDEX) {
        reader.manifest(OCI_INDEX, Listing::default())?;
    }
    Ok(reader.images)
}

struct Reader<'a> {
    store: &'a Store,
    documents: Budget,
    bytes: Budget,
    images: Vec<Listing>,
}

impl Reader<'_> {
    /// Returns a JSON file and its hash. A file that is named after a hash must have that hash.
    fn document<T: DeserializeOwned>(&mut self, name: &str) -> Result<(T, String), Error> {
        let (mut file, mut bytes) = (self.store.read(name)?, Vec::new());
        self.documents.spend(1)?;
        self.bytes.spend(file.limit())?;
        file.read_to_end(&mut bytes).at(name)?;
        let hash = sha256(&bytes);
        if let Some(named) = name.trim_end_matches(".json").rsplit(['/', ':']).next().filter(|last| is_hash(last)) {
            verify(&format!("sha256:{named}"), &hash)?;
        }
        let value = serde_json::from_slice(&bytes).map_err(|error| Error::new(format!("{name}: {error}")))?;
        Ok((value, hash))
    }

    /// Reads an index or a manifest. `listing` has what the enclosing indexes say about it.
    fn manifest(&mut self, file: &str, listing: Listing) -> Result<(), Error> {
        Budget::NESTING.check(listing.manifests.len() as u64)?;
        let (manifest, _) = self.document::<Manifest>(file)?;
        for child in &manifest.manifests {
            let is_attestation = child.annotations.contains_key("vnd.docker.reference.type");
            // A saved index also lists the platforms that were not pulled.
            if is_attestation || (file != OCI_INDEX && !self.store.contains(&child.file()?)) {
                continue;
            }
            let mut listing = listing.clone();
            let name = NAME_ANNOTATIONS.iter().find_map(|key| child.annotations.get(*key));
            listing.names.extend(name.filter(|name| name.len() <= MAX_NAME).cloned());
            listing.manifests.push(child.digest.clone());
            self.manifest(&child.file()?, listing)?;
        }
        let is_image =
            |config: &Descriptor| config.media_type.as_deref().is_none_or(|kind| CONFIG_TYPES.contains(&kind));
        let Some(config) = manifest.config.filter(is_image) else { return Ok(()) };
        if listing.manifests.len() > 1 && !self.store.contains(&config.file()?) {
            return Ok(());
        }
        self.image(&config.file()?, manifest.layers.iter().map(Descriptor::file).collect::<Result<_, _>>()?, listing)
    }

    fn image(&mut self, file: &str, layers: Vec<String>, listing: Listing) -> Result<(), Error> {
        let (Configuration { os, created, architecture, variant, config, rootfs }, digest) = self.document(file)?;
        let (listed, expected) = (layers.len(), rootfs.diff_ids.len());
        Budget::LAYERS.check(listed as u64)?;
        if listed != expected {
            return Err(Error::new(format!("the manifest has {listed} layers, but the configuration has {expected}")));
        }
        let mut config = config.unwrap_or_default();
        config.created = created;
        self.images.push(Listing {
            digest,
            platform: format!("{os}/{architecture}"),
            variant: variant.unwrap_or_default(),
            config,
            layers: layers.into_iter().zip(rootfs.diff_ids).map(|(file, diff_id)| Layer { file, diff_id }).collect(),
            ..listing
        });
        Ok(())
    }
}
