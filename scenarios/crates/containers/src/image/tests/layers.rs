//! Tests how layers are merged.

use std::os::unix::fs::MetadataExt;
use std::path::Path;
use std::{fs, thread};

use tar::EntryType;

use super::{Project, archive, assert_refused, entry, file, files, layer};
use crate::image::Attributes;

#[test]
fn upper_layers_replace_and_remove_files() {
    let project = Project::new("merge");
    for (lower, upper, expected) in [
        ("./, ./d/a=1, d/b=1", "d/, /d/b=2", "d/a=1, d/b=2"),
        ("d/e/a=1, d.x=1, f=1", ".wh.d=, .wh.f=, .wh.absent=", "d.x=1"),
        ("d/e/old=1, keep=1", "d/e/new=2, d/.wh..wh..opq=", "d/e/new=2, keep=1"),
        ("a=1", "a=2, .wh.a=", "a=2"),
        ("d/a=1, f=1", "d=2, f/, f/a=2", "d=2, f/a=2"),
        ("usr/bin/, bin->usr/bin", "bin/a=2", "bin->usr/bin, usr/bin/a=2"),
        ("real/a=1, d->real", "d/, d/.wh..wh..opq=", "real/a=1"),
        ("a=1, b=>./a", "c=>b, a=2", "a=2, b=1, c=1"),
    ] {
        assert_eq!(files(&project.unpack(&[layer(lower), layer(upper)]).unwrap()), expected, "{upper}");
    }
    assert_eq!(files(&project.unpack(&[file("unpadded", "1")[..513].to_vec()]).unwrap()), "unpadded=1");
}

#[test]
fn owners_and_modes_are_recorded_and_files_stay_readable() {
    let owned = |kind, path, mode| {
        entry(kind, path, b"", |header| {
            header.set_mode(mode);
            header.set_uid(70);
            header.set_gid(71);
            header.set_mtime(1234);
        })
    };
    let upper = [
        owned(EntryType::Directory, "d", 0),
        owned(EntryType::Regular, "d/a b", 0o4111),
        owned(EntryType::Char, "device", 0o666),
        layer("link=>d/a b"),
    ];
    let project = Project::new("modes");
    let image = project.unpack(&[layer("device=1, plain=1"), upper.concat()]).unwrap();
    assert_eq!(files(&image), "d/a b=, link=, plain=1");
    let expected = [("/d", 0), ("/d/a b", 0o4111), ("/link", 0o4111)];
    assert_eq!(
        image.attributes,
        expected.map(|(path, mode)| (path.into(), Attributes { uid: 70, gid: 71, mode })).into()
    );
    let [directory, link] = ["d", "link"].map(|path| image.root.join(path).metadata().unwrap());
    // The third link is the layer's shared copy.
    assert_eq!((directory.mode() & 0o7777, link.mode() & 0o7777, link.nlink(), link.mtime()), (0o700, 0o711, 3, 1234));
}

#[test]
fn nothing_outside_the_root_is_changed() {
    let project = Project::new("outside");
    project.write("outside/file", "original");
    let outside = project.0.join("outside");
    let before = outside.join("file").metadata().unwrap().mode();
    // The root is five levels below the project while it is written.
    for target in [outside.to_str().unwrap(), "../../../../../outside"] {
        let links = layer(&format!("d->{target}, f->{target}/file"));
        let unpack = |upper: &str| project.unpack(&[links.clone(), layer(upper)]);
        let image = unpack("d/file=changed, d/new=1").unwrap();
        assert_eq!(fs::read(image.host_path(Path::new("/f")).unwrap()).unwrap(), b"changed");
        for upper in ["f=changed", "d/.wh.file=", "d/.wh..wh..opq=", "h=>f, h=changed"] {
            assert_eq!(unpack(upper).unwrap().host_path(Path::new("/d/file")), None);
        }
        assert_refused(unpack("h=>d/file"), "is not a file of the image");
        assert_refused(unpack(&format!("h=>{target}/file")), "is not a file of the image");
    }
    assert_refused(project.unpack(&[layer("../../../../../outside/file=changed")]), "contains `..`");
    assert_eq!(fs::read_dir(&outside).unwrap().count(), 1);
    assert_eq!(fs::read(outside.join("file")).unwrap(), b"original");
    assert_eq!(outside.join("file").metadata().unwrap().mode(), before);
}

#[test]
fn invalid_and_oversized_layers_are_refused() {
    let project = Project::new("invalid");
    let long_name = |len| [entry(EntryType::GNULongName, "name", &vec![b'a'; len], |_| {}), file("a", "")].concat();
    let sized = |size| entry(EntryType::Regular, "big", b"", |header| header.set_size(size));
    for (content, expected) in [
        (layer("a->b, b->a, a/f=1"), "layer 1: /a/f: too many levels"),
        (layer("a=1, a/b/c=1"), "/a is not a directory"),
        (layer(".->elsewhere"), "the root is not a directory"),
        (layer(".wh..="), "does not name a file"),
        (layer("d/, h=>d"), "is not a file"),
        (long_name(3072), "3,072 bytes"),
        (long_name(1 << 20), "1 MiB"),
        (sized(17 << 30), "16 GiB"),
        (sized(5000), "truncated"),
        (b"\xfd7zXZ\0".to_vec(), "xz"),
        (b"\x28\xb5\x2f\xfd\x00\xa0\x01\x00\x00".to_vec(), "window_size"),
    ] {
        assert_refused(project.unpack(&[content]), expected);
    }
    assert_refused(project.unpack(&vec![Vec::new(); 257]), "256 layers");
    assert!(fs::read_dir(project.0.join("cache/images-2")).unwrap().all(|entry| entry.unwrap().path().is_file()));
}

#[test]
fn concurrent_loads_share_one_complete_entry() {
    let project = Project::new("concurrent");
    let content = (100..200).map(|number| format!("{number}=x")).collect::<Vec<_>>().join(", ");
    project.write("one.tar", archive(&[("", &[layer(&content)])]));
    project.write("cache/images-2/staging/1", "left by a killed process");
    let load = || project.load("one.tar").map(|image| (files(&image), image.root.metadata().unwrap().ino())).unwrap();
    let results = thread::scope(|scope| [(); 4].map(|()| scope.spawn(load)).map(|thread| thread.join().unwrap()));
    assert!(results.iter().all(|result| *result == (content.clone(), results[0].1)));
    fs::remove_dir_all(project.load("one.tar").unwrap().root).unwrap();
    assert_eq!(project.files("one.tar"), content);
}
