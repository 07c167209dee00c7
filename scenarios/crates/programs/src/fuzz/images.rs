//! Fuzz target for image archives. An image is unpacked or rejected, and changes no file outside
//! the cache.

use std::fs;
use std::path::Path;

use sha2::{Digest, Sha256};
use shaketable_containers::image::{Cache, load};
use tar::{EntryType, Header};

use crate::testing::fakes::Folder;
use crate::testing::fuzz::Fuzz;

/// The manifest, the configuration, and then the entries of two layers. Mutated bytes of a whole
/// archive would never get past its checksums.
const SEED: &str = r#"[{"Config":"config.json","RepoTags":["app:1"],"Layers":["0.tar","1.tar"]}]
{"os":"linux","architecture":"amd64","config":{"Cmd":["a"],"Env":["A=1"],"User":"1:1"},"rootfs":{"diff_ids":IDS}}
dir etc,file etc/a,soft up ../../../../outside,soft abs OUTSIDE,hard b etc/a,file etc/gone
file etc/.wh.gone,file up/kept,file abs/new,dir etc,file etc/.wh..wh..opq"#;

fn entry(kind: EntryType, path: &str, content: &[u8]) -> Vec<u8> {
    let mut header = Header::new_gnu();
    // `set_path` would refuse the paths that matter most.
    header.as_old_mut().name.iter_mut().zip(path.bytes()).for_each(|(byte, own)| *byte = own);
    header.set_entry_type(kind);
    header.set_mode(0o755);
    header.set_size(content.len() as u64);
    header.set_cksum();
    let mut bytes = [header.as_bytes(), content].concat();
    bytes.resize(bytes.len().next_multiple_of(512), 0);
    bytes
}

fn layer(line: &str) -> Vec<u8> {
    let link = |kind, path: &str, target: &str| {
        [entry(EntryType::GNULongLink, "target", target.as_bytes()), entry(kind, path, b"")].concat()
    };
    let one = |text: &str| match text.split(' ').collect::<Vec<_>>()[..] {
        ["dir", path] => entry(EntryType::Directory, path, b""),
        ["soft", path, target] => link(EntryType::Symlink, path, target),
        ["hard", path, target] => link(EntryType::Link, path, target),
        [.., path] => entry(EntryType::Regular, path, b"new"),
        [] => Vec::new(),
    };
    line.split(',').take(100).flat_map(one).collect()
}

/// Returns whether the image is valid.
fn check(input: &str) -> bool {
    let folder = Folder::new("fuzz-image");
    let kept = folder.write("outside/kept", "old");
    let input = input.replace("OUTSIDE", &folder.0.join("outside").to_string_lossy());
    let mut lines = input.splitn(4, '\n');
    let [manifest, config, lower, upper] = [(); 4].map(|()| lines.next().unwrap_or_default());
    let layers = [lower, upper].map(layer);
    let hex = |layer: &Vec<u8>| shaketable_sim::base::text::hex(&Sha256::digest(layer));
    let ids = layers.each_ref().map(|layer| format!("sha256:{}", hex(layer)));
    let config = config.replace("IDS", &format!("{ids:?}"));
    let files = [manifest.as_bytes(), config.as_bytes(), &layers[0], &layers[1]];
    let named = ["manifest.json", "config.json", "0.tar", "1.tar"].into_iter().zip(files);
    let archive: Vec<u8> = named.flat_map(|(name, content)| entry(EntryType::Regular, name, content)).collect();
    fs::write(folder.0.join("app.tar"), archive).unwrap();

    let loaded = load("./app.tar", &folder.0, Path::new("images"), &Cache::new(&folder.0.join("cache")), &[]);
    assert_eq!(fs::read_to_string(&kept).unwrap(), "old");
    assert_eq!(fs::read_dir(folder.0.join("outside")).unwrap().count(), 1);
    assert!(folder.files().iter().all(|name| ["app.tar", "cache", "outside"].contains(&name.as_str())));
    loaded.is_ok()
}

#[test]
fn images_sampled() {
    assert!(check(SEED));
    let words =
        &[",", ",file up/x", ",soft ", ",hard h ", ",dir ", "OUTSIDE", "/kept", ".wh.", "./", "null", "\"", "é"];
    Fuzz { name: "images", seeds: vec![SEED.into()], words, inputs: 1_000 }
        .run(|input| _ = check(&String::from_utf8_lossy(input)));
}
