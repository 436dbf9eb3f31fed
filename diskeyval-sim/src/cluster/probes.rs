//! Lets the run itself call async functions of the host at nodes, as a platform or an operator
//! does.

use core::future::Future;
use core::pin::Pin;
use core::task::{Context, Poll, Waker};
use core::time::Duration;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::task::Wake;

use diskeyval_core::host::Handle;
use diskeyval_core::{Answer, Request};
use diskeyval_host::simulation::Admission;

use super::World;
use crate::trace::observe::Violation;
use crate::workload::program::Instruction;
use crate::workload::tasks::Place;

/// How often the timers of the calls are looked at.
const TICK: Duration = Duration::from_millis(50);

/// A call, and the process run in which it was made.
struct Probe<F> {
    node: usize,
    life: u32,
    call: Pin<Box<F>>,
}

#[derive(Default)]
struct Woken(AtomicBool);

impl Wake for Woken {
    fn wake(self: Arc<Self>) {
        self.0.store(true, Ordering::Relaxed);
    }
}

impl World<'_> {
    /// Calls a function at several nodes at once, and runs until all calls have returned. A result
    /// is `None` if its process is down or ends, or if it does not come `within` a time.
    ///
    /// # Errors
    /// The rule that was violated meanwhile.
    pub(crate) fn probe<F: Future>(
        &mut self,
        nodes: &[usize],
        within: Duration,
        call: impl Fn(Handle) -> F,
    ) -> Result<Vec<Option<F::Output>>, Violation> {
        let begin = |node: &usize| {
            let handle = self.nodes[*node].driver.as_ref()?.context().handle().clone();
            Some(Probe { node: *node, life: self.nodes[*node].life, call: Box::pin(call(handle)) })
        };
        let mut probes: Vec<_> = nodes.iter().map(begin).collect();
        let mut results: Vec<_> = nodes.iter().map(|_| None).collect();
        let (end, woken) = (self.now + within, Arc::<Woken>::default());
        loop {
            woken.0.store(false, Ordering::Relaxed);
            for (probe, result) in probes.iter_mut().zip(&mut results) {
                let Some(Poll::Ready(found)) =
                    probe.as_mut().map(|it| self.poll(it, &woken.clone().into()))
                else {
                    continue;
                };
                (*probe, *result) = (None, found);
            }
            if probes.iter().all(Option::is_none) || self.now >= end {
                return Ok(results);
            }
            self.run(end.min(self.now + TICK), |_| woken.0.load(Ordering::Relaxed))?;
        }
    }

    fn poll<F: Future>(&mut self, probe: &mut Probe<F>, waker: &Waker) -> Poll<Option<F::Output>> {
        let (place, this) = (Place::Node(probe.node), &self.nodes[probe.node]);
        let Some(driver) = this.driver.as_ref().filter(|_| this.life == probe.life) else {
            return Poll::Ready(None);
        };
        if this.frozen {
            return Poll::Pending;
        }
        let context = driver.context().clone();
        context.set_time(this.clock.reckon(self.now));
        context.fire_timers();
        // What is new in the inbox after the poll belongs to this call.
        self.collect_calls(place);
        let polled = probe.call.as_mut().poll(&mut Context::from_waker(waker));
        for (key, read, found) in context.local_reads() {
            let (ticket, request) = (self.own_ticket(), Request::Get { key, read });
            self.instructions.push(Instruction::HasRead {
                place,
                ticket,
                request,
                answer: Answer::Read(Ok(found)),
            });
        }
        for call in context.new_calls(|_, _, _| Admission::Send(self.own_ticket())) {
            self.instructions.push(Instruction::HasSent {
                place,
                ticket: call.ticket,
                request: call.request,
                budget: call.budget,
            });
        }
        self.carry_out_requests();
        polled.map(Some)
    }
}
