//! Examines the sources of bind mounts: unreadable files are omitted, and large directories become
//! layers.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use shaketable_containers::image::{self, BindSource, Cache, Image};
use shaketable_core::output::terminal::tell_once;
use shaketable_guest::container::{Content, Layer, Mount, Source, Volume, checkout_mode};
use shaketable_sim::base::text::and_more;
use shaketable_sim::param::Raw;

use super::Reader;
use crate::spec::container::host_source;
use crate::spec::text::printable;

impl Reader {
    /// The containers must have been read.
    pub(super) fn binds(&mut self, raw: &Raw) {
        if !self.errors.is_empty() {
            return;
        }
        let mut seen = BTreeSet::new();
        for index in 0..self.program.groups.len() {
            let name = self.program.groups[index].name;
            for mount in self.program.groups[index].software.container.mounts.clone() {
                let Some(source) = host_source(&mount).filter(|&source| seen.insert(source.to_owned())) else {
                    continue;
                };
                if let Err(error) = self.bind(index, &mount, source) {
                    let group = raw.get("groups").and_then(|groups| groups.get(name)).unwrap_or(raw);
                    let message = printable(&format!("`{name}` cannot mount {}: {error}", source.display()));
                    let help = error.help.unwrap_or_else(|| "mount only the readable files that it needs".to_owned());
                    self.errors.push(group.error(message).help(help));
                }
            }
        }
    }

    fn bind(&mut self, group: usize, mount: &Mount, source: &Path) -> Result<(), image::Error> {
        let (Source::Volume(Volume { name: Some(name), is_shared, .. }), true) = (&mount.source, source.is_dir())
        else {
            if let Err(error) = File::open(source) {
                // A file that must be copied cannot be left to the program.
                if matches!(mount.source, Source::Volume(_)) {
                    return Err(error.into());
                }
                let group = self.program.groups[group].name;
                warn(&format!("`{group}` mounts {}, but will not be able to read it: {error}", source.display()));
            }
            return Ok(());
        };
        let group = &self.program.groups[group];
        let files = BindSource::list(source, &|file| self.program.hides(&group.software.container, file))?;
        if let [first, others @ ..] = &files.unreadable[..] {
            let others = and_more(" ", others.len(), 0).unwrap_or_default();
            warn(&format!(
                "`{}` starts without {}{others}, which you may not read; if it needs those files, change their owner",
                group.name,
                first.display()
            ));
        }
        if files.is_large() {
            let image = layer_of(&files, source, name)?;
            let layer = Layer { name: name.clone(), root: image.root.clone(), is_shared: *is_shared };
            self.program.layers.push((layer, image));
        }
        for container in self.program.groups.iter_mut().map(|group| &mut group.software.container) {
            container.hidden.extend_from_slice(&files.unreadable);
            for mount in &mut container.mounts {
                if let Source::Volume(Volume { content, .. }) = &mut mount.source
                    && matches!(content, Content::Host(path) if path == source && files.unreadable.contains(path))
                {
                    *content = Content::Empty;
                }
            }
        }
        Ok(())
    }
}

/// A hunt loads each case that it saves, and must keep its files if the user edits them meanwhile.
fn layer_of(files: &BindSource, source: &Path, name: &str) -> Result<Image, image::Error> {
    static LOADED: Mutex<BTreeMap<(PathBuf, String), Image>> = Mutex::new(BTreeMap::new());
    let mut loaded = LOADED.lock().unwrap_or_else(PoisonError::into_inner);
    Ok(match loaded.entry((source.to_owned(), name.to_owned())) {
        Entry::Occupied(known) => known.get().clone(),
        Entry::Vacant(new) => new.insert(files.load(name, checkout_mode, &Cache::of_user()?)?).clone(),
    })
}

pub(super) fn warn(message: &str) {
    tell_once(format!("warning: {}\n", printable(message)));
}
