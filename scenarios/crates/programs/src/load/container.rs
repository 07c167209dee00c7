//! Reads the image, the user and the working directory of each group.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use shaketable_containers::image::{self, Accounts, Cache, Engine, Image};
use shaketable_core::output::terminal::tell;
use shaketable_guest::container as guest;
use shaketable_sim::param::{ParamError, Raw, RawKind};

use super::{Reader, setting, text};
use crate::keys::CONTAINER;
use crate::spec::container::Container;
use crate::spec::text::printable;

pub(crate) const DEFAULT_IMAGES: &str = "images";

/// The maximum number of bytes that are read from `/etc/passwd` and `/etc/group`.
const MAX_ACCOUNTS: u64 = 16 << 20;

/// The tables that configure a group: its own, if it has one, and `[program]`.
#[derive(Clone, Copy)]
pub(super) struct Tables<'a> {
    pub(super) own: Option<&'a Raw>,
    pub(super) common: &'a Raw,
}

impl<'a> Tables<'a> {
    /// Returns them in order of precedence.
    pub(super) fn iter(self) -> impl DoubleEndedIterator<Item = &'a Raw> {
        self.own.into_iter().chain([self.common])
    }

    pub(super) fn get(self, key: &str) -> Option<&'a Raw> {
        self.iter().find_map(|table| setting(table, key))
    }

    /// Returns a text and its place. An empty text selects the default.
    fn text(self, key: &str) -> Option<(&'a str, &'a Raw)> {
        text(self.get(key)).filter(|text| !text.is_empty()).zip(self.get(key))
    }
}

fn error_at(place: &Raw, error: &image::Error) -> ParamError {
    ParamError { help: error.help.as_deref().map(printable), ..place.error(printable(&error.message)) }
}

/// Returns the user's container engines. Unit tests must not reach them.
pub(crate) fn engines() -> Result<Vec<Engine>, image::Error> {
    if cfg!(test) { Ok(Vec::new()) } else { Engine::installed(|text| tell(&format!("note: {}\n", printable(text)))) }
}

/// Returns a container with only this image.
fn open(reference: &str, base: &Path, images: &Path) -> Result<Container, image::Error> {
    let image = image::load(reference, base, images, &Cache::of_user()?, &engines()?)?;
    let failure = |message| image::Error { message, help: None };
    let Image { config, attributes, .. } = &image;
    if [&config.entrypoint, &config.cmd, &config.env].into_iter().flatten().any(|word| word.contains('\0')) {
        return Err(failure("the image's command or environment contains a null character".to_owned()));
    }
    let files = attributes
        .iter()
        .map(|(path, file)| (path.clone(), guest::Attributes { user: file.uid, group: file.gid, mode: file.mode }));
    let root = guest::Image::open(&image.root, files).map_err(|error| failure(error.to_string()))?;
    Ok(Container {
        workdir: Path::new("/").join(&config.working_dir),
        root: Some(Arc::new(root)),
        image: Some(Arc::new(image)),
        ..Container::default()
    })
}

/// Returns the accounts in which `user` is looked up.
fn accounts(container: &Container, user: &str) -> Accounts {
    if container.image.is_none() {
        // Such a machine has an account for any id, with a group of the same id.
        let id = user.parse::<u32>().unwrap_or(0);
        return Accounts { passwd: format!("nobody:x:65534:65534\n:x:{id}:{id}"), group: "nogroup:x:65534".to_owned() };
    }
    let read = |path: &str| {
        let (path, mut bytes) = (container.host_path(path).filter(|path| path.is_file())?, Vec::new());
        File::open(path).ok()?.take(MAX_ACCOUNTS).read_to_end(&mut bytes).ok()?;
        Some(String::from_utf8_lossy(&bytes).into_owned())
    };
    Accounts { passwd: read("/etc/passwd").unwrap_or_default(), group: read("/etc/group").unwrap_or_default() }
}

impl Reader {
    /// Reads the container of each group, and then the commands that start in it.
    pub(super) fn containers(&mut self, common: &Raw) {
        let base = self.program.paths.base.clone();
        let directory = base.join(text(setting(common, "images")).unwrap_or(DEFAULT_IMAGES));
        let own = self.program.groups.iter().map(|group| common.get("groups")?.get(group.name));
        let groups: Vec<Tables<'_>> = own.map(|own| Tables { own, common }).collect();
        let has_voidstar = self.has_voidstar(common, &groups);
        let (mut images, mut binds, earlier_errors) = (BTreeMap::new(), Vec::new(), self.errors.len());
        for (index, &tables) in groups.iter().enumerate() {
            let mut container = Container::default();
            if let Some((reference, place)) = tables.text("image") {
                match images.entry(reference).or_insert_with(|| open(reference, &base, &directory)) {
                    Ok(opened) => container = opened.clone(),
                    Err(error) => self.errors.push(error_at(place, error)),
                }
                container.reference = Some(reference.to_owned());
            }
            self.volumes(&mut container, tables, &mut binds);
            if !container.mounts.is_empty() {
                container.hidden = self.hidden_files(&directory);
            }
            container.has_voidstar = has_voidstar;
            if has_voidstar && self.program.supports_harness() {
                // A stub that is mounted there would discard all assertions.
                container.mounts.retain(|mount| mount.target != Path::new(guest::VOIDSTAR));
            }
            self.run_as(&mut container, tables);
            if let Some((workdir, place)) = tables.text("workdir") {
                container.workdir = self.workdir(workdir, place);
            }
            self.program.groups[index].software.container = container;
        }
        let test_service = text(setting(common, "test").and_then(|test| test.get("service")));
        self.share_volumes(test_service);
        groups.iter().enumerate().for_each(|(index, &tables)| self.start_commands(index, tables));
        // Each group has repeated the mistakes in `[program]`.
        for error in self.errors.split_off(earlier_errors) {
            if !self.errors.contains(&error) {
                self.errors.push(error);
            }
        }
    }

    /// Other programs get the library only on request, because adding a file to the host's
    /// `/usr/lib` takes a mount for each of its entries.
    fn has_voidstar(&self, common: &Raw, groups: &[Tables<'_>]) -> bool {
        let is_container = |tables: &Tables<'_>| {
            tables.text("image").is_some()
                || text(tables.get("role")) == Some("service")
                || tables.get(CONTAINER).is_some_and(|flag| flag.kind == RawKind::Flag(true))
        };
        match setting(common, "libvoidstar") {
            Some(stated) => stated.kind == RawKind::Flag(true),
            None => self.program.supports_harness() && groups.iter().any(is_container),
        }
    }

    /// Returns the files that belong to Shaketable, and must not affect a run through a bind mount.
    fn hidden_files(&self, images: &Path) -> Vec<PathBuf> {
        let cache = Cache::of_user().ok().and_then(|cache| cache.directory().canonicalize().ok());
        // An application may have a directory of pictures with this name.
        let images = image::has_images(images).then(|| images.canonicalize().ok()).flatten();
        self.program.paths.own_files().into_iter().chain(cache).chain(images).collect()
    }

    fn run_as(&mut self, container: &mut Container, tables: Tables<'_>) {
        let mut keys = tables.iter().map(|table| (setting(table, "run-as"), setting(table, "user")));
        let (user, place) = match (keys.find(|keys| *keys != (None, None)), &container.image) {
            (Some((Some(_), Some(user))), _) => {
                return self.errors.push(user.error("both `user` and `run-as` are set").help("write only `run-as`"));
            }
            (_, None) if container.reference.is_some() => return,
            (Some((Some(place @ Raw { kind: RawKind::Text(user), .. }), _)), _) if !user.is_empty() => {
                (user.clone(), place)
            }
            (Some((_, Some(place @ Raw { kind: RawKind::Int(id), .. }))), Some(_)) => (format!("{id}:{id}"), place),
            (_, Some(image)) => (image.config.user.clone(), tables.get("image").unwrap_or(tables.common)),
            (_, None) => return,
        };
        match accounts(container, &user).user(&user) {
            Ok(user) => container.user = Some(user),
            Err(error) => self.errors.push(error_at(place, &error)),
        }
    }

    fn workdir(&mut self, workdir: &str, place: &Raw) -> PathBuf {
        let paths = &mut self.program.paths;
        if workdir.contains('\0') {
            self.errors.push(place.error("the text contains a null character"));
        } else if Path::new(workdir).is_relative() {
            paths.mention(&format!("{workdir}/"));
            if !paths.base.join(workdir).is_dir() {
                let help = format!("relative paths start from {}", paths.base.display());
                self.errors.push(place.error(format!("`{workdir}` is not a directory")).help(help));
            }
        }
        workdir.into()
    }
}
