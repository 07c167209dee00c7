//! Tests with generated archives.

#![cfg(unix)]

mod formats;
mod layers;
mod settings;

use std::io::Write;
use std::path::PathBuf;
use std::{env, fs, process};

use flate2::Compression;
use flate2::write::GzEncoder;
use serde_json::{Value, json};
use tar::{EntryType, Header};

use super::stream::sha256;
use super::{Cache, Error, Image, load};

/// Returns a tar entry. Unlike `tar::Builder`, it accepts any path.
fn entry(kind: EntryType, path: &str, content: &[u8], edit: impl FnOnce(&mut Header)) -> Vec<u8> {
    let mut header = Header::new_gnu();
    header.as_old_mut().name[..path.len()].copy_from_slice(path.as_bytes());
    header.set_entry_type(kind);
    header.set_mode(0o755);
    header.set_size(content.len() as u64);
    edit(&mut header);
    header.set_cksum();
    let mut bytes = [header.as_bytes(), content].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

fn file(path: &str, content: impl AsRef<[u8]>) -> Vec<u8> {
    entry(EntryType::Regular, path, content.as_ref(), |_| {})
}

/// Returns a layer with entries of the forms `dir/`, `file=content`, `soft->target` and
/// `hard=>target`, separated by commas.
fn layer(entries: &str) -> Vec<u8> {
    let link = |kind, (path, target): (&str, &str)| {
        let long_target = entry(EntryType::GNULongLink, "target", target.as_bytes(), |_| {});
        [long_target, entry(kind, path, b"", |_| {})].concat()
    };
    let one = |text: &str| match (text.split_once("->"), text.split_once("=>"), text.split_once('=')) {
        (Some(parts), ..) => link(EntryType::Symlink, parts),
        (_, Some(parts), _) => link(EntryType::Link, parts),
        (.., Some((path, content))) => file(path, content),
        _ => entry(EntryType::Directory, text, b"", |_| {}),
    };
    entries.split(", ").flat_map(one).collect()
}

fn gzip(bytes: &[u8]) -> Vec<u8> {
    let mut encoder = GzEncoder::new(Vec::new(), Compression::fast());
    encoder.write_all(bytes).unwrap();
    encoder.finish().unwrap()
}

fn configuration(architecture: &str, layers: &[Vec<u8>]) -> String {
    let ids: Vec<String> = layers.iter().map(|layer| format!("sha256:{}", sha256(layer))).collect();
    let config = json!({ "Entrypoint": null, "Cmd": ["serve"], "Volumes": null });
    json!({ "os": "linux", "architecture": architecture, "config": config, "rootfs": { "diff_ids": ids } }).to_string()
}

/// Returns an archive in the older format of `docker save`, with these tags and layers.
fn archive(images: &[(&str, &[Vec<u8>])]) -> Vec<u8> {
    let (mut bytes, mut manifest) = (Vec::new(), Vec::new());
    for (tag, layers) in images {
        let (config, mut links) = (configuration("amd64", layers), Vec::new());
        let name = sha256(config.as_bytes()) + ".json";
        bytes.extend(file(&name, config));
        for content in *layers {
            let hash = sha256(content);
            bytes.extend(
                [file(&format!("{hash}.tar"), content), layer(&format!("{hash}/layer.tar->../{hash}.tar"))].concat(),
            );
            links.push(format!("{hash}/layer.tar"));
        }
        manifest.push(json!({ "Config": name, "RepoTags": (!tag.is_empty()).then_some([tag]), "Layers": links }));
    }
    [bytes, file("manifest.json", Value::from(manifest).to_string())].concat()
}

/// Describes the files of an image in the notation of [`layer`], without directories.
fn files(image: &Image) -> String {
    let (mut pending, mut found) = (vec![image.root.clone()], Vec::new());
    while let Some(path) = pending.pop() {
        let name = path.strip_prefix(&image.root).unwrap().display();
        match (fs::read_link(&path), fs::read_dir(&path)) {
            (Ok(target), _) => found.push(format!("{name}->{}", target.display())),
            (_, Ok(entries)) => pending.extend(entries.map(|entry| entry.unwrap().path())),
            _ => found.push(format!("{name}={}", fs::read_to_string(&path).unwrap())),
        }
    }
    found.sort();
    found.join(", ")
}

#[track_caller]
fn assert_refused(result: Result<Image, Error>, expected: &str) {
    let Error { message, help } = result.unwrap_err();
    let text = format!("{message}; {}", help.unwrap_or_default());
    assert!(text.contains(expected), "{text}");
}

/// A temporary directory with images and a cache.
struct Project(PathBuf);

impl Project {
    fn new(name: &str) -> Project {
        let path = env::temp_dir().join(format!("shaketable-image-{}-{name}", process::id()));
        fs::create_dir(&path).unwrap();
        Project(path)
    }

    fn write(&self, path: &str, content: impl AsRef<[u8]>) {
        let (path, draft) = (self.0.join(path), self.0.join("draft"));
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&draft, content).unwrap();
        fs::rename(draft, path).unwrap();
    }

    fn load(&self, image: &str) -> Result<Image, Error> {
        load(image, &self.0, &self.0.join("images"), &Cache::new(&self.0.join("cache")), &[])
    }

    fn files(&self, image: &str) -> String {
        files(&self.load(image).unwrap())
    }

    fn unpack(&self, layers: &[Vec<u8>]) -> Result<Image, Error> {
        self.write("one.tar", archive(&[("", layers)]));
        self.load("one.tar")
    }
}

impl Drop for Project {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}
