//! Random access to the files of an OCI layout or a `docker save` archive.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read, Seek, SeekFrom, Take};
use std::path::{Path, PathBuf};

use tar::{Archive, EntryType};

use super::stream::{Limited, decompress};
use super::tree::{Census, resolve};
use super::{Budget, Cache, Context, Error, below};

/// Saving such an image again gives the same archive (moby/moby#49473).
const INCOMPLETE: &str = "Docker's containerd store can omit layers that images share; save the image with Podman, \
    or run `skopeo copy docker://NAME docker-archive:images/FILE.tar:NAME`";

pub(super) enum Store {
    Directory(PathBuf),
    Archive(File, BTreeMap<PathBuf, Member>),
}

pub(super) enum Member {
    File {
        offset: u64,
        size: u64,
    },
    /// `docker save` stores a repeated layer as a link.
    Link(PathBuf),
}

fn members(mut file: &File) -> Result<BTreeMap<PathBuf, Member>, Error> {
    let (allowance, len) = (RefCell::new(Budget::HEADER), file.metadata()?.len());
    let (mut members, mut census) = (BTreeMap::new(), Census::new());
    file.rewind()?;
    for entry in Archive::new(Limited(file, &allowance)).entries_with_seek()? {
        let entry = entry.at("invalid tar archive")?;
        let (path, link) = (Path::new("/").join(entry.path()?), entry.link_name()?);
        census.count(&path, link.as_deref())?;
        let (offset, size) = (entry.raw_file_position(), entry.size());
        match (entry.header().entry_type(), link) {
            (EntryType::Regular, _) if offset.saturating_add(size) > len => {
                return Err(Error::new("the archive is truncated").help("save the image again"));
            }
            (EntryType::Regular, _) => members.insert(path, Member::File { offset, size }),
            (EntryType::Symlink, Some(target)) => members.insert(path, Member::Link(target.into_owned())),
            (EntryType::Link, Some(target)) => members.insert(path, Member::Link(Path::new("/").join(target))),
            _ => None,
        };
        allowance.replace(Budget::HEADER);
    }
    Ok(members)
}

impl Store {
    pub(super) fn open(path: &Path, cache: &Cache) -> Result<Store, Error> {
        if path.metadata()?.is_dir() {
            return Ok(Store::Directory(path.to_owned()));
        } else if !path.is_file() {
            return Err(Error::new("not a regular file or a directory"));
        }
        let (data, is_compressed) = decompress(File::open(path)?)?;
        let mut file = if is_compressed { cache.temporary_file()? } else { File::open(path)? };
        if is_compressed {
            io::copy(&mut Limited(data, &RefCell::new(Budget::BYTES)), &mut file)?;
        }
        Store::archive(file)
    }

    pub(super) fn archive(file: File) -> Result<Store, Error> {
        members(&file).map(|members| Store::Archive(file, members))
    }

    fn locate(&self, name: &str) -> Option<PathBuf> {
        match self {
            Store::Directory(root) => {
                Some(below(root, &resolve(name.as_ref(), &|_| None)?)).filter(|path| path.is_file())
            }
            Store::Archive(_, members) => {
                let read_link = |path: &Path| match members.get(path)? {
                    Member::Link(target) => Some(target.clone()),
                    Member::File { .. } => None,
                };
                resolve(name.as_ref(), &read_link).filter(|path| members.contains_key(path))
            }
        }
    }

    pub(super) fn contains(&self, name: &str) -> bool {
        self.locate(name).is_some()
    }

    /// Opens a file. The files of an archive share one position, so only the last can be read.
    pub(super) fn read(&self, name: &str) -> Result<Take<File>, Error> {
        Budget::PATH.check(name.len() as u64)?;
        let missing = || Error::new(format!("{name} is missing")).help(INCOMPLETE);
        let path = self.locate(name).ok_or_else(missing)?;
        let Store::Archive(file, members) = self else {
            return Ok(File::open(&path).at(name)?.take(path.metadata()?.len()));
        };
        let Some(&Member::File { offset, size }) = members.get(&path) else { return Err(missing()) };
        let mut file = file.try_clone()?;
        file.seek(SeekFrom::Start(offset))?;
        Ok(file.take(size))
    }
}
