//! Fuzz targets for Compose files and environment files. Each input is read, or rejected with
//! errors that point into it.

use std::io;
use std::path::{Path, PathBuf};

use shaketable_containers::compose::{FileKind, Host, Request, Spanned, read};

use crate::testing::fuzz::Fuzz;

const COMPOSE: &str = r#"
name: shop
x-base: &base { restart: "on-failure:3", networks: [back] }
services:
  db:
    <<: *base
    image: postgres:${TAG:-15}
    env_file: [{ path: .env, required: false }]
    healthcheck: { test: [CMD, pg_isready], interval: 1m30s, retries: 3 }
    volumes: ["data:/var/lib/data:rw", { type: tmpfs, target: /run }]
    tmpfs: /tmp:size=64m
  api:
    extends: db
    command: sh -c 'serve "$$PORT" ${URL?is missing}'
    ports: ["127.0.0.1:8000-8001:80-81/tcp", { target: 443, published: "8443" }]
    depends_on: { db: { condition: service_healthy } }
    environment: [A=1, B]
    secrets: [key]
networks: { back: { ipam: { config: [{ subnet: 10.5.0.0/16 }] } } }
volumes: { data: }
secrets: { key: { environment: URL } }
"#;

const DOTENV: &str = "# a comment\nTAG=16 # another\nexport URL=\"db://${TAG}\\n\"\nB='two\nlines'\nC: ${A:+x${B}}\n";

/// A host with these two files, and nothing else.
struct Files<'a> {
    compose: &'a str,
    dotenv: &'a str,
}

impl Host for Files<'_> {
    fn read(&self, path: &Path) -> io::Result<String> {
        match path.file_name().and_then(|name| name.to_str()) {
            Some("compose.yaml") => Ok(self.compose.to_owned()),
            Some(".env") => Ok(self.dotenv.to_owned()),
            _ => Err(io::ErrorKind::NotFound.into()),
        }
    }

    fn variable(&self, _: &str) -> Option<String> {
        None
    }

    fn locate(&self, path: &Path) -> (PathBuf, FileKind) {
        (path.to_owned(), if self.read(path).is_ok() { FileKind::Ordinary } else { FileKind::Missing })
    }
}

/// Returns whether the project is valid.
fn check(files: &Files<'_>) -> bool {
    let file = Spanned { at: 0..0, value: PathBuf::from("/shop/compose.yaml") };
    let project = read(&Request { files: vec![file], is_exact: true, ..Request::default() }, 1, files);
    for error in project.errors.iter().filter(|error| error.at != (0..0)) {
        let source = project.sources.iter().rfind(|source| source.start <= error.at.start);
        let marked = source.and_then(|it| it.text.get(error.at.start - it.start..error.at.end.checked_sub(it.start)?));
        assert!(marked.is_some() && !error.message.is_empty(), "{error:?}");
    }
    project.errors.is_empty()
}

#[test]
fn compose_files_sampled() {
    assert!(check(&Files { compose: COMPOSE, dotenv: DOTENV }));
    let words = &[
        "\n",
        "  ",
        "- ",
        ": ",
        "[",
        "]",
        "{",
        "}",
        "\"",
        "'",
        "&a ",
        "*base",
        "<<: ",
        "!reset ",
        "!override ",
        "|\n",
        "${",
        "$",
        "é",
        "\t",
        "---\n",
        "null",
        "-1",
        "99999999999999999999",
        "1-65535",
        "extends: api",
        "include: [compose.yaml]\n",
    ];
    Fuzz { name: "compose", seeds: vec![COMPOSE.into()], words, inputs: 10_000 }
        .run(|input| _ = check(&Files { compose: &String::from_utf8_lossy(input), dotenv: DOTENV }));
}

#[test]
fn environment_files_sampled() {
    let words =
        &["\n", "=", "\"", "'", "\\", "#", " ", "${", "}", ":-", ":?", "$", "export ", "é", "\0", "${URL}${URL}"];
    Fuzz { name: "environment", seeds: vec![DOTENV.into()], words, inputs: 10_000 }
        .run(|input| _ = check(&Files { compose: COMPOSE, dotenv: &String::from_utf8_lossy(input) }));
}
