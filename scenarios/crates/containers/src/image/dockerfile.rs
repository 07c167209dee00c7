//! Finds the inputs of a Dockerfile: files of its contexts, and other images.

/// A line of a Dockerfile, with its continuations.
pub(crate) struct Instruction {
    /// In upper case.
    pub(crate) name: String,
    options: Vec<String>,
    pub(crate) operands: Vec<String>,
}

/// Files that an instruction reads.
pub(crate) struct Input {
    /// A stage, an image or a named context, unless the files are in the main context.
    pub(crate) from: Option<String>,
    patterns: Vec<String>,
}

pub(crate) fn instructions(dockerfile: &str) -> Vec<Instruction> {
    let lines = dockerfile.lines().map(str::trim).filter(|line| !line.is_empty() && !line.starts_with('#'));
    let instruction = |line: &str| {
        let mut words = line.split_whitespace().map(str::to_owned);
        let name = words.next().unwrap_or_default().to_ascii_uppercase();
        let (options, operands) = words.partition(|word| word.starts_with("--"));
        Instruction { name, options, operands }
    };
    Vec::from_iter(lines).join("\n").replace("\\\n", " ").lines().map(instruction).collect()
}

impl Instruction {
    pub(crate) fn inputs(&self) -> Vec<Input> {
        let Instruction { name, options, operands } = self;
        let mut inputs = Vec::new();
        if ["COPY", "ADD"].contains(&&**name) {
            let plain = |_| operands.iter().map(|word| word.trim_matches('"').to_owned()).collect();
            let mut patterns: Vec<String> = serde_json::from_str(&operands.join(" ")).unwrap_or_else(plain);
            patterns.pop();
            let from = options.iter().find_map(|option| option.strip_prefix("--from="));
            inputs.push(Input { from: from.map(str::to_owned), patterns });
        }
        for mount in options.iter().filter_map(|option| option.strip_prefix("--mount=")) {
            let value = |key: &str| mount.split(',').find_map(|part| part.strip_prefix(key));
            if value("type=").is_none_or(|kind| kind == "bind") {
                let source = value("source=").or(value("src=")).unwrap_or(".");
                inputs.push(Input { from: value("from=").map(str::to_owned), patterns: vec![source.to_owned()] });
            }
        }
        inputs
    }
}

/// Returns the patterns of the files that a Dockerfile takes from a named context, or else from its
/// main one.
pub(super) fn copied(dockerfile: &str, context: Option<&str>) -> Vec<String> {
    let inputs = Vec::from_iter(instructions(dockerfile).iter().flat_map(Instruction::inputs));
    let patterns = inputs.into_iter().filter(|input| input.from.as_deref() == context).flat_map(|input| input.patterns);
    // A variable or a class of characters may stand for any name.
    let widen = |path: String| path.find(['$', '[']).map_or(path.clone(), |end| format!("{}*", &path[..end]));
    patterns.map(widen).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_files_of_the_context_are_sources() {
        let dockerfile = "FROM a\ncopy --chown=1 go.* \\\r\n# b\n  cmd /src/\nCOPY --from=a /x /y\nADD [\"a b\", \"/\"]\n\
                          RUN --mount=type=cache,target=/c --mount=src=lock,target=/l make\nCOPY bin/$NAME/x /";
        assert_eq!(copied(dockerfile, None), ["go.*", "cmd", "a b", "lock", "bin/*"]);
        assert_eq!(copied(dockerfile, Some("a")), ["/x"]);
    }
}
