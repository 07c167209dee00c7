//! The names that reports use for nodes.

use crate::base::id::NodeId;

/// The name of each node, by index. Empty if the nodes are called `n1`, `n2` and so on.
#[derive(Clone, Copy, Debug, Default)]
pub struct NodeNames(pub &'static [&'static str]);

impl NodeNames {
    /// Replaces the node ids in a text by names. The text must not contain a node's output.
    pub fn apply(self, text: &str) -> String {
        let is_separator = |letter: char| !letter.is_alphanumeric() && !matches!(letter, '-' | '_');
        let mut named = String::new();
        for part in text.split_inclusive(is_separator) {
            let word = part.strip_suffix(is_separator).unwrap_or(part);
            named += word.parse().ok().and_then(|node: NodeId| self.0.get(node.index())).unwrap_or(&word);
            named += &part[word.len()..];
        }
        named
    }

    /// Replaces the node ids in each line.
    pub fn apply_all(self, lines: &[String]) -> Vec<String> {
        lines.iter().map(|line| self.apply(line)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_whole_node_ids_are_replaced() {
        let text = r#"["n1", "n2", "n12", "c1", "add-n1"] · n2"#;
        assert_eq!(NodeNames(&["db", "api-1"]).apply(text), r#"["db", "api-1", "n12", "c1", "add-n1"] · api-1"#);
        assert_eq!(NodeNames::default().apply(text), text);
    }
}
