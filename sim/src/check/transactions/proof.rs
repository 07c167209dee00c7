//! Shortens the proof that no order of versions exists.

use std::cell::Cell;
use std::rc::Rc;

use batsat::{BasicCallbacks, Lit, Solver, SolverInterface, SolverOpts, lbool};

use crate::check::work::Work;

/// Number of steps of the solver for each decision, and to add a literal or a variable.
const STEPS_PER_DECISION: u64 = 512;
const STEPS_PER_LITERAL: u64 = 32;

/// Maximum number of cycles of which each is left out in turn.
const MAX_TRIED: usize = 60;

/// Returns some of the cycles that together exclude every order. If the budget runs out, fewer of
/// them may suffice.
pub(super) fn minimize(cycles: &[Vec<Lit>], variables: usize, work: Work) -> Vec<&Vec<Lit>> {
    let work = Rc::new(Cell::new(work));
    let mut left: Vec<&Vec<Lit>> = cycles.iter().collect();
    while let Some(core) = needed(&left, variables, &work).filter(|core| core.len() < left.len()) {
        left = core;
    }
    for at in (0..if left.len() <= MAX_TRIED { left.len() } else { 0 }).rev() {
        let mut fewer = left.clone();
        fewer.remove(at);
        if needed(&fewer, variables, &work).is_some() {
            left = fewer;
        }
    }
    left
}

/// Counts some steps. Returns whether the budget has run out.
fn charge(work: &Cell<Work>, steps: u64) -> bool {
    let mut left = work.get();
    let spent = left.scan(steps);
    work.set(left);
    spent.is_err()
}

/// Returns those of the cycles that suffice to exclude every order. `None` if all do not, or if the
/// budget runs out.
fn needed<'c>(cycles: &[&'c Vec<Lit>], variables: usize, work: &Rc<Cell<Work>>) -> Option<Vec<&'c Vec<Lit>>> {
    let size = variables + cycles.iter().map(|cycle| 1 + cycle.len()).sum::<usize>();
    if charge(work, STEPS_PER_LITERAL * size as u64) {
        return None;
    }
    let (mut callbacks, work) = (BasicCallbacks::new(), Rc::clone(work));
    callbacks.set_stop(move || charge(&work, STEPS_PER_DECISION));
    let mut solver = Solver::new(SolverOpts::default(), callbacks);
    solver.var_of_int(variables as u32);
    let mut counted: Vec<Lit> = Vec::new();
    for cycle in cycles {
        let counts = Lit::new(solver.new_var_default(), true);
        let mut clause: Vec<Lit> = cycle.iter().map(|made| !*made).chain([!counts]).collect();
        solver.add_clause_reuse(&mut clause);
        counted.push(counts);
    }
    if solver.solve_limited(&counted) != lbool::FALSE {
        return None;
    }
    let core = cycles.iter().zip(&counted).filter(|(_, counts)| solver.unsat_core_contains_var(counts.var()));
    Some(core.map(|(cycle, _)| *cycle).collect())
}
