//! Checks JUnit XML against the rules of its schema.

use std::collections::BTreeSet;

use roxmltree::{Document as XmlDocument, Node};

fn number(node: &Node<'_, '_>, name: &str) -> usize {
    node.attribute(name).and_then(|text| text.parse().ok()).unwrap_or_else(|| panic!("no {name} in {node:?}"))
}

/// Asserts the rules of JUnit's schema, and returns the names of the test cases by their results.
pub(crate) fn judged(xml: &str) -> BTreeSet<(String, String, String)> {
    let document = XmlDocument::parse(xml).unwrap_or_else(|wrong| panic!("{wrong} in {xml}"));
    let root = document.root_element();
    assert_eq!(root.tag_name().name(), "testsuites");
    let (mut all, mut totals) = (BTreeSet::new(), [0; 4]);
    for suite in root.children().filter(Node::is_element) {
        assert_eq!(suite.tag_name().name(), "testsuite");
        let mut counts = [0; 4];
        for child in suite.children().filter(Node::is_element) {
            if child.tag_name().name() == "properties" {
                let named = |property: &Node<'_, '_>| property.has_attribute("name") && property.has_attribute("value");
                assert!(child.children().filter(Node::is_element).all(|property| named(&property)));
                continue;
            }
            assert_eq!(child.tag_name().name(), "testcase");
            assert!(child.has_attribute("classname"), "{child:?}");
            let ends: Vec<_> = child.children().filter(Node::is_element).collect();
            assert!(ends.len() <= 1, "a test ends in one way");
            let end = ends.first().map_or("held", |end| end.tag_name().name());
            let place = ["held", "failure", "error", "skipped"].iter().position(|known| *known == end);
            counts[place.unwrap_or_else(|| panic!("{end} is no end of a test"))] += 1;
            if let Some(end) = ends.first() {
                let message = end.attribute("message").unwrap_or_default();
                assert!(!message.is_empty() && !message.contains('\n'), "{message:?} is no message");
            }
            let name = |node: &Node<'_, '_>| node.attribute("name").expect("a name").to_owned();
            assert!(all.insert((name(&suite), name(&child), end.to_owned())), "two tests of one name in {xml}");
        }
        let told = ["failures", "errors", "skipped"].map(|name| number(&suite, name));
        assert_eq!((told.as_slice(), number(&suite, "tests")), (&counts[1..], counts.iter().sum()));
        counts.iter().zip(&mut totals).for_each(|(count, total)| *total += count);
    }
    assert_eq!(number(&root, "tests"), totals.iter().sum::<usize>());
    assert_eq!([number(&root, "failures"), number(&root, "errors")], [totals[1], totals[2]]);
    all
}
