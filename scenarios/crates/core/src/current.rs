//! The node of the task that runs, for crates that do not say which one they mean.
//!
//! Some crates take their runtime as a type with functions that know no node: `spawn`, `sleep`,
//! `now`. Start such a crate within [`enter`]. Its functions then find the node by [`io`], and
//! enter what they spawn in the same way.
//!
//! This decides nothing in a run: it only passes on an [`Io`]. The simulator itself knows no such
//! thing.

use std::any::Any;
use std::cell::RefCell;
use std::fmt;
use std::future::Future;
use std::pin::Pin;
use std::rc::Rc;
use std::task::{Context, Poll};

use shaketable_sim::adapters::tasks::{AsyncNode, Io, Waiting};
use shaketable_sim::base::time::Span;

thread_local! {
    static IO: RefCell<Option<Rc<dyn Any>>> = const { RefCell::new(None) };
}

/// Lets whatever a future calls find this node.
pub fn enter<A: AsyncNode, F: Future>(io: &Io<A>, future: F) -> Entered<F> {
    Entered { io: Rc::new(io.clone()), future: Box::pin(future) }
}

/// Returns the node of the task that runs.
///
/// # Panics
/// If the task was not [entered](enter), or by a node of another type.
pub fn io<A: AsyncNode>() -> Io<A> {
    let io = IO.with_borrow(|io| io.as_deref().and_then(<dyn Any>::downcast_ref::<Io<A>>).cloned());
    io.expect("only a task that was entered has a node")
}

/// A future whose calls find their node.
pub struct Entered<F> {
    io: Rc<dyn Any>,
    future: Pin<Box<F>>,
}

impl<F> fmt::Debug for Entered<F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Entered")
    }
}

/// Restores what was before, even if a task panics.
struct Before(Option<Rc<dyn Any>>);

impl Drop for Before {
    fn drop(&mut self) {
        IO.set(self.0.take());
    }
}

impl<F: Future> Future for Entered<F> {
    type Output = F::Output;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<F::Output> {
        let _before = Before(IO.replace(Some(Rc::clone(&self.io))));
        self.future.as_mut().poll(cx)
    }
}

/// Waits for a future for a limited time, as [`Io::within`] does, but has a name.
#[derive(Debug)]
pub struct Timeout<A: AsyncNode, F> {
    future: Pin<Box<F>>,
    over: Waiting<A>,
}

/// Waits for a future, at most this long.
pub fn timeout<A: AsyncNode, F: Future>(io: &Io<A>, span: Span, future: F) -> Timeout<A, F> {
    Timeout { future: Box::pin(future), over: io.sleep(span) }
}

/// The error of a future that took too long.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Elapsed;

impl fmt::Display for Elapsed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the deadline has elapsed")
    }
}

impl std::error::Error for Elapsed {}

impl<A: AsyncNode, F: Future> Future for Timeout<A, F> {
    type Output = Result<F::Output, Elapsed>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        match self.future.as_mut().poll(cx) {
            Poll::Ready(result) => Poll::Ready(Ok(result)),
            Poll::Pending => Pin::new(&mut self.over).poll(cx).map(|()| Err(Elapsed)),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;

    use shaketable_sim::adapters::tasks::Tasks;
    use shaketable_sim::base::id::{Key, OpId};
    use shaketable_sim::base::rng::{Seed, Stream};
    use shaketable_sim::node::{NoInvariants, NoMessage, Recovered};
    use shaketable_sim::plan::Plan;
    use shaketable_sim::plan::workload::Workload;
    use shaketable_sim::spec::counter::{Action, Counter, Op, Ret};
    use shaketable_sim::world;

    use super::*;

    thread_local! {
        static CHECKED: Cell<u32> = const { Cell::new(0) };
    }

    struct Asking;

    impl AsyncNode for Asking {
        type Config = ();
        type Msg = NoMessage;
        type Record = ();
        type Service = Counter;
        type State = ();
        type Invariants = NoInvariants;

        async fn run(_: (), _: Recovered<()>, own: Io<Self>) {
            let (entered, me) = (own.clone(), own.me());
            let ticks = async move {
                loop {
                    assert_eq!(io::<Asking>().me(), me);
                    assert_eq!(
                        timeout(&io::<Asking>(), Span::millis(1), std::future::pending::<()>()).await,
                        Err(Elapsed)
                    );
                    CHECKED.set(CHECKED.get() + 1);
                }
            };
            enter(&entered, ticks).await
        }
    }

    struct Nothing;

    impl Workload<Counter> for Nothing {
        fn next(&self, _: OpId, _: Option<&(Op, Ret)>, _: &mut Stream) -> Op {
            Op { key: Key::at(0), action: Action::Read }
        }
    }

    #[test]
    fn a_task_finds_the_node_that_it_runs_on_and_no_other() {
        let mut plan = Plan::without_faults(3, Span::secs(1));
        plan.clients.count = 0;
        world::run::<Tasks<Asking>>(&plan, &(), &Nothing, Seed(1), None);
        assert!(CHECKED.get() > 2_000, "{} times", CHECKED.get());
        assert!(IO.with_borrow(Option::is_none), "nobody is entered after the run");
    }
}
