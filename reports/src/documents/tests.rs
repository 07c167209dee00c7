use shaketable_text::{Canary, First, HuntFinding, Hunted, HuntedScenario};

use super::Document;
use fixtures::{ground, hunt, prey};

#[path = "../../text/src/text/hunt/fixtures.rs"]
mod fixtures;

#[test]
fn the_document_of_a_hunt_links_its_pages_and_plots_its_states() {
    let shown = HuntFinding { page: Some("out/case.html".to_owned()), ..prey(false) };
    let guided = HuntedScenario { states: vec![(1, 40), (2, 55), (900, 56)], ..ground() };
    let hunted = Hunted { grounds: vec![guided, ground()], prey: vec![prey(true), shown], ..hunt() };
    let document = Document::of_hunt(&hunted, None);
    insta::assert_snapshot!(document.markdown());
    let page = document.html(|page| Some(page.to_owned()));
    assert!(page.contains("<a href=\"out/case.html\">") && page.contains("<polyline "), "{page}");
}
