//! Tests the formats of images, and the lookup by name.

use std::fs;

use ruzstd::encoding::{CompressionLevel, compress_to_vec};
use serde_json::{Value, json};

use super::{Project, archive, assert_refused, configuration, gzip, layer, sha256};

/// Returns two frames, with a skippable one between them.
fn zstd(bytes: &[u8]) -> Vec<u8> {
    let frames = [&bytes[..100], &bytes[100..]].map(|part| compress_to_vec(part, CompressionLevel::Fastest));
    frames.join(&b"\x50\x2a\x4d\x18\x01\0\0\0x"[..])
}

fn blob_path(content: &[u8]) -> String {
    format!("images/app/blobs/sha256/{}", sha256(content))
}

/// These write the OCI layout `images/app`, and return descriptors.
impl Project {
    fn blob(&self, content: impl AsRef<[u8]>) -> Value {
        self.write(&blob_path(content.as_ref()), &content);
        json!({ "digest": format!("sha256:{}", sha256(content.as_ref())) })
    }

    fn manifest(&self, architecture: &str, entries: &str, compress: fn(&[u8]) -> Vec<u8>) -> Value {
        let config = self.blob(configuration(architecture, &[layer(entries)]));
        self.blob(json!({ "config": config, "layers": [self.blob(compress(&layer(entries)))] }).to_string())
    }

    fn nested(&self, manifests: &[Value]) -> Value {
        self.blob(json!({ "manifests": manifests }).to_string())
    }

    fn index(&self, images: &[(&str, &Value)]) {
        let named = images.iter().map(|(name, image)| {
            json!({ "digest": image["digest"], "annotations": { "org.opencontainers.image.ref.name": name } })
        });
        self.write("images/app/index.json", json!({ "manifests": named.collect::<Value>() }).to_string());
    }
}

#[test]
fn an_image_has_one_digest_in_every_format() {
    let project = Project::new("formats");
    let (layers, saved) = ([layer("a=1")], archive(&[("app:1", &[layer("a=1")])]));
    project.write("old.tar", &saved);
    project.write("old.tgz", gzip(&saved));
    project.write("old.tar.zst", zstd(&saved));
    project.index(&[("1", &project.manifest("amd64", "a=1", gzip)), ("2", &project.manifest("amd64", "a=1", zstd))]);
    let mut builder = tar::Builder::new(Vec::new());
    builder.append_dir_all(".", project.0.join("images/app")).unwrap();
    let layout = builder.into_inner().unwrap();
    project.write("oci.tar", &layout);
    project.write("both.tar", [saved, layout].concat());
    for image in ["old.tar", "old.tgz", "old.tar.zst", "app:1", "app:2", "images/app:2", "oci.tar", "both.tar"] {
        let loaded = project.load(image).unwrap();
        assert_eq!(loaded.digest, sha256(configuration("amd64", &layers).as_bytes()));
        assert_eq!((project.files(image), loaded.config.cmd), ("a=1".into(), vec!["serve".into()]));
        fs::remove_dir_all(project.0.join("cache")).unwrap();
    }
}

#[test]
fn an_index_yields_its_amd64_image() {
    let project = Project::new("index");
    let [arm, amd, mut attestation] = [("arm64", "a=arm"), ("amd64", "a=amd"), ("amd64", "a=attestation")]
        .map(|(architecture, entries)| project.manifest(architecture, entries, gzip));
    attestation["annotations"] = json!({ "vnd.docker.reference.type": "attestation-manifest" });
    let not_pulled = json!({ "digest": format!("sha256:{}", sha256(b"")) });
    let all = project.nested(&[project.nested(&[attestation, not_pulled, arm.clone(), amd])]);
    project.index(&[("db:1", &all), ("db:arm", &arm)]);
    assert_eq!(project.files("db:1"), "a=amd");
    assert_eq!(project.files(&format!("db@{}", all["digest"].as_str().unwrap())), "a=amd");
    assert_refused(project.load(&format!("db:1@sha256:{}", sha256(b""))), "is not in");
    assert_refused(project.load("db:arm"), "is for linux/arm64");
    for (depth, width, limit) in [(8, 1, "8 nested"), (4, 10, "2,000")] {
        project.index(&[("1", &(0..depth).fold(arm.clone(), |inner, _| project.nested(&vec![inner; width])))]);
        assert_refused(project.load("app:1"), limit);
    }
}

#[test]
fn names_are_normalized_and_tags_precede_file_names() {
    let project = Project::new("names");
    assert_refused(project.load("team/db:2"), "run `mkdir -p ");
    let images: [(_, &[_]); 2] =
        [("docker.io/library/db:1", &[layer("a=db")]), ("localhost/web:latest", &[layer("a=web")])];
    project.write("images/all.tar", archive(&images));
    project.write("web/Dockerfile", "");
    assert_refused(project.load("team/db:2"), "which has `db:1`, `web:latest`; pull or build it");
    assert_refused(project.load("team/db:2"), "run `docker save -o ");
    assert_refused(project.load("team/db:2"), "images/team_db_2.tar team/db:2`");
    for path in ["images/team_db_2.tar", "images/web.tar"] {
        project.write(path, archive(&[("", &[layer("a=untagged")])]));
    }
    project.write("images/tool-3/a", "root");
    for (name, expected) in [
        ("db:1", "a=db"),
        ("library/web", "a=web"),
        ("web", "a=web"),
        ("team/db:2", "a=untagged"),
        ("tool:3", "a=root"),
        ("./images/all.tar:db:1", "a=db"),
    ] {
        assert_eq!(project.files(name), expected, "{name}");
    }
    assert_refused(project.load("db"), "is not in");
    assert_refused(project.load("db; ls"), "not a valid image name");
    assert_refused(project.load("images/all.tar"), "several images");
    project.write("images/old.tar", archive(&[("db:1", &[layer("a=old")])]));
    assert_refused(project.load("db:1"), "different images named `db:1`");
    project.write("images/old.tar", &archive(&images)[..600]);
    assert_eq!(project.files("db:1"), "a=db");
    assert_refused(project.load("db:2"), "old.tar: the archive is truncated");
}

#[test]
fn content_is_verified_once() {
    let project = Project::new("digests");
    let write = || project.index(&[("1", &project.manifest("amd64", "a=1", <[u8]>::to_vec))]);
    for blob in [layer("a=1"), configuration("amd64", &[layer("a=1")]).into_bytes()] {
        write();
        project.write(&blob_path(&blob), layer("a=2"));
        assert_refused(project.load("app:1"), "does not match the digest");
    }
    write();
    project.load("app:1").unwrap();
    fs::remove_file(project.0.join(blob_path(&layer("a=1")))).unwrap();
    assert_eq!(project.files("app:1"), "a=1");
    project.index(&[("1", &json!({ "digest": "sha256:../../index.json" }))]);
    assert_refused(project.load("app:1"), "is not a SHA-256 digest");
}

#[test]
fn the_digest_of_a_directory_follows_its_content() {
    let project = Project::new("directory");
    ["one/d/a", "two/d/a", "two/proc/1", "one/proc/2"].iter().for_each(|path| project.write(path, "1"));
    let digest = |image| project.load(image).unwrap().digest;
    assert_eq!(digest("./one"), digest("./two"));
    project.write("two/d/a", "2");
    assert_eq!([project.files("./one"), project.files("./two")], ["d/a=1", "d/a=2"]);
    assert_refused(project.load("one"), "write `./one`");
}

#[test]
fn the_sources_of_an_image_are_not_an_image() {
    let project = Project::new("sources");
    for (name, recipe) in [
        ("a", "Dockerfile"),
        ("b", "Containerfile"),
        ("c", "Dockerfile.dev"),
        ("d", "d.dockerfile"),
        ("e", "Dockerfile-dev"),
        ("f", "docker/prod/Dockerfile"),
    ] {
        project.write(&format!("images/{name}/{recipe}"), "");
        assert_refused(project.load(name), "pull or build it");
    }
    assert_eq!(project.files("./images/a"), "Dockerfile=");
    project.write("images/a/bin/sh", "");
    assert_eq!(project.files("a"), "Dockerfile=, bin/sh=");
    project.write("images/f/etc/passwd", "");
    assert_eq!(project.files("f"), "docker/prod/Dockerfile=, etc/passwd=");
}

#[test]
fn a_pinned_image_without_a_name_is_found_by_its_file() {
    let project = Project::new("pinned");
    let name = format!("docker.io/library/db:1@sha256:{}", sha256(b"manifest"));
    project.write(&format!("images/{}.tar", name.replace(['/', ':', '@'], "_")), archive(&[("", &[layer("a=1")])]));
    assert_eq!(project.files(&name), "a=1");
    assert_refused(project.load(&format!("db:1@sha256:{}", sha256(b"other"))), "is not in");
}

#[test]
fn a_missing_layer_suggests_another_tool() {
    let project = Project::new("incomplete");
    project.index(&[("1", &project.manifest("amd64", "a=1", <[u8]>::to_vec))]);
    fs::remove_file(project.0.join(blob_path(&layer("a=1")))).unwrap();
    assert_refused(project.load("app:1"), "is missing; Docker's containerd store");
}
