//! Finds the images that a build starts from, or copies files from.

use std::collections::BTreeMap;

use super::variables::Substitution;
use crate::image::Build;
use crate::image::dockerfile::instructions;

fn expand(text: &str, arguments: &BTreeMap<String, String>) -> String {
    let mut substitution = Substitution { lookup: &|name| arguments.get(name).cloned(), unset: Vec::new() };
    substitution.expand(text.trim_matches(['"', '\'']), 0).unwrap_or_default()
}

/// Returns the images that the Dockerfile and the additional contexts name. The Dockerfile of a
/// remote context is unknown.
pub(super) fn named_images(build: &Build) -> Vec<String> {
    let (given, contexts) = (build.assigned("--build-arg="), build.assigned("--build-context="));
    let (mut arguments, mut stages, mut images) = (BTreeMap::new(), Vec::new(), Vec::new());
    for instruction in instructions(&build.dockerfile().unwrap_or_default()) {
        let mut used = Vec::from_iter(instruction.inputs().into_iter().filter_map(|input| input.from));
        let mut stage = None;
        match (&*instruction.name, &instruction.operands[..]) {
            // Only the arguments before the first stage apply to `FROM`.
            ("ARG", declarations) if stages.is_empty() => {
                for declaration in declarations {
                    let (name, default) = declaration.split_once('=').unwrap_or((declaration, ""));
                    let value = given.get(name).map_or_else(|| expand(default, &arguments), |&value| value.to_owned());
                    arguments.insert(name.to_owned(), value);
                }
            }
            ("FROM", [image, rest @ ..]) => {
                used.push(expand(image, &arguments));
                stage = Some(rest.last().map(|name| name.to_lowercase()).unwrap_or_default());
            }
            _ => {}
        }
        images.extend(used.into_iter().filter(|name| !stages.contains(name) && !contexts.contains_key(&**name)));
        stages.extend(stage);
    }
    images.extend(contexts.values().filter_map(|context| context.strip_prefix("docker-image://")).map(str::to_owned));
    images
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stages_and_contexts_hide_images_of_the_same_name() {
        let input = "ARG TAG=1 REGISTRY\nARG BASE=\"base:${TAG}\"\nFROM --platform=linux/amd64 $BASE AS Tools\n\
                     ARG TAG=3\nFROM tools\nfrom ${REGISTRY:-acme}/os:$TAG\nCOPY --from=assets /a /\n\
                     COPY --from=tools /b /\nRUN --mount=from=compiler,target=/c make\nCOPY --from=docs . /\nFROM app AS app";
        let options = ["--file=-", "--build-arg=TAG=2", "--build-context=docs=docker-image://manual"];
        let build = Build { input: input.into(), options: options.map(Into::into).into(), ..Build::default() };
        assert_eq!(named_images(&build), ["base:2", "acme/os:2", "assets", "compiler", "app", "manual"]);
    }
}
