use super::*;

/// Lets a node crash and start again with these versions on its disk, or without its disk.
fn restarts(contract: &mut Contract, id: usize, disk: Option<&[Dot]>) -> Store {
    Invariants::<Store>::after_crash(contract, NodeId::at(id));
    let mut node = cluster(false).swap_remove(id);
    match disk {
        Some(dots) if !dots.is_empty() => own(&mut node, dots),
        Some(_) => {}
        None => node.replica = None,
    }
    assert_eq!(acts(contract, id, &node), None);
    node
}

/// Returns a monitor that has seen a write acknowledged, its history, and three nodes, the first of
/// which have the write.
fn written(holders: usize) -> (Contract, History<Register>, Vec<Store>) {
    let (mut contract, history) = acknowledged(&[(dot(1, 0), 99)]);
    let mut nodes = cluster(false);
    for (place, node) in nodes.iter_mut().enumerate().take(holders) {
        own(node, &[dot(1, 0)]);
        assert_eq!(acts(&mut contract, place, node), None);
    }
    (contract, history, nodes)
}

/// Returns the report on the cluster without the nodes that have no disk, unless it is of a
/// difference that they may still repair.
fn report(contract: &mut Contract, nodes: &[Store], history: &History<Register>) -> Option<String> {
    let nodes: Vec<Option<&Store>> = nodes.iter().map(|node| node.replica.is_some().then_some(node)).collect();
    let breach = contract.after_heal(&nodes, history).err().filter(|breach| breach.repair_time().is_none());
    breach.map(|breach| format!("{}: {}", breach.property, breach.story))
}

fn forgets(contract: &mut Contract, id: usize, node: &mut Store) {
    keep(node, &Record::HandedOver { key: KEY });
    assert_eq!(acts(contract, id, node), None);
}

#[test]
fn a_write_that_was_lost_with_its_coordinator_has_overwritten_nothing() {
    let (mut contract, history, mut nodes) = written(1);
    names(&mut nodes[0], dot(2, 0), &[dot(1, 0)]);
    own(&mut nodes[0], &[dot(1, 0), dot(2, 0)]);
    assert_eq!(acts(&mut contract, 0, &nodes[0]), None);
    assert_eq!(report(&mut contract, &nodes, &history), None, "it is in force");
    now(&mut contract, 7);
    nodes[0] = restarts(&mut contract, 0, Some(&[dot(1, 0)]));
    assert_eq!(report(&mut contract, &nodes, &history), None, "the first one is in force again");
    now(&mut contract, 8);
    forgets(&mut contract, 0, &mut nodes[0]);
    let told = "acknowledged-writes-kept: lost write: write 1@n1 (c1#1) of k1 was acknowledged, but no node has it or a \
             version that supersedes it: n1 dropped it at 8s; superseding version 2@n1 (c1#9): n1 stored it until it \
             crashed at 7s";
    assert_eq!(report(&mut contract, &nodes, &history).as_deref(), Some(told));
}

#[test]
fn of_two_writes_of_one_name_the_later_counts() {
    let (mut contract, history, mut nodes) = written(1);
    names(&mut nodes[0], dot(2, 0), &[dot(1, 0)]);
    assert_eq!(acts(&mut contract, 0, &nodes[0]), None);
    nodes[0] = restarts(&mut contract, 0, Some(&[]));
    names(&mut nodes[0], dot(2, 0), &[]);
    own(&mut nodes[0], &[dot(2, 0)]);
    assert_eq!(acts(&mut contract, 0, &nodes[0]), None);
    assert_eq!(healed(&mut contract, &nodes, &history), Some(KEPT));
}

#[test]
fn a_disk_explains_a_loss_only_if_it_had_the_write_when_it_was_lost() {
    let (mut contract, history, mut nodes) = written(2);
    nodes[0] = restarts(&mut contract, 0, None);
    nodes[1] = restarts(&mut contract, 1, None);
    assert_eq!(report(&mut contract, &nodes, &history), None, "as many disks were lost with it as had to have it");

    let (mut contract, history, mut nodes) = written(2);
    nodes[0] = restarts(&mut contract, 0, None);
    forgets(&mut contract, 1, &mut nodes[1]);
    nodes[1] = restarts(&mut contract, 1, None);
    let told = report(&mut contract, &nodes, &history).expect("it was dropped before the disk was lost");
    let fates = "n1 stored it until it crashed at 100s and lost its disk, n2 dropped it at 100s";
    assert!(told.starts_with(KEPT) && told.ends_with(fates), "{told}");

    let (mut contract, history, mut nodes) = written(2);
    nodes[0] = restarts(&mut contract, 0, None);
    nodes[1] = restarts(&mut contract, 1, Some(&[]));
    nodes[1] = restarts(&mut contract, 1, None);
    let told = report(&mut contract, &nodes, &history).expect("it was never on the second disk");
    assert!(told.ends_with("lost its disk, n2 stored it until it crashed at 100s"), "{told}");
}

#[test]
fn lost_disks_do_not_explain_why_another_node_dropped_the_write_unless_that_had_handed_it_over() {
    for (handed_over, expected) in [(false, true), (true, false)] {
        let (mut contract, history, mut nodes) = written(3);
        nodes[0] = restarts(&mut contract, 0, None);
        nodes[1] = restarts(&mut contract, 1, None);
        if handed_over {
            nodes[2].handed_over.push((KEY, object(&[dot(1, 0)]).past().clone()));
        }
        forgets(&mut contract, 2, &mut nodes[2]);
        assert_eq!(report(&mut contract, &nodes, &history).is_some(), expected, "handed over: {handed_over}");
    }
}

#[test]
fn a_disk_that_had_what_replaced_the_write_counts() {
    let (mut contract, history, mut nodes) = written(2);
    names(&mut nodes[0], dot(2, 0), &[dot(1, 0)]);
    for (place, node) in nodes.iter_mut().enumerate().take(2) {
        own(node, &[dot(1, 0), dot(2, 0)]);
        assert_eq!(acts(&mut contract, place, node), None);
    }
    nodes[0] = restarts(&mut contract, 0, None);
    nodes[1] = restarts(&mut contract, 1, None);
    assert_eq!(report(&mut contract, &nodes, &history), None);
}

#[test]
fn a_damaged_end_of_a_journal_may_have_been_the_write_if_the_disk_is_not_to_be_trusted() {
    for (torn, expected) in [(false, true), (true, false)] {
        let (mut contract, history, mut nodes) = written(2);
        nodes[0] = restarts(&mut contract, 0, None);
        Invariants::<Store>::after_crash(&mut contract, NodeId::at(1));
        nodes[1] = Dynamo { torn, ..cluster(false).swap_remove(1) };
        assert_eq!(acts(&mut contract, 1, &nodes[1]), None);
        let left = [None, None, Some(&nodes[2])];
        assert_eq!(contract.after_heal(&left, &history).is_err(), expected, "torn: {torn}");
    }
}

#[test]
fn owners_must_come_to_agree_on_a_write_whose_answer_was_lost() {
    let (mut contract, history) = acknowledged(&[(dot(1, 0), 1)]);
    let mut nodes = cluster(false);
    nodes.iter_mut().for_each(|node| own(node, &[dot(1, 0)]));
    assert_eq!(healed(&mut contract, &nodes, &history), None);
    own(&mut nodes[0], &[dot(1, 0), dot(2, 0)]);
    assert_eq!(acts(&mut contract, 0, &nodes[0]), None);
    let breach = contract.after_heal(&Vec::from_iter(nodes.iter().map(Some)), &history).expect_err("they differ");
    assert_eq!(breach.property, CONVERGENCE);
    assert!(breach.repair_time() >= Some(config(false).rounds(3)), "they get the time to exchange it");
}
