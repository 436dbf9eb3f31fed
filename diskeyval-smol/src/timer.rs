//! The timers of the driver, and of the calls of programs.

#[cfg(target_os = "linux")]
mod timerfd;

use std::time::{Duration, Instant};

use diskeyval_host::{Runtime, Sleep};

/// The timers for procedures.
pub(crate) struct Timers;

impl Runtime for Timers {
    fn sleep(&self, span: Duration) -> Sleep {
        Instant::now()
            .checked_add(span)
            .map_or_else(|| Box::pin(std::future::pending()) as Sleep, sleep_until)
    }
}

fn sleep_until(at: Instant) -> Sleep {
    if crate::executor::is_forked() {
        return Box::pin(crate::executor::sleep_in_child(at));
    }
    #[cfg(target_os = "linux")]
    if let Some(timer) = timerfd::Timer::at(at) {
        return Box::pin(timer);
    }
    Box::pin(async move { _ = smol::Timer::at(at).await })
}

/// The timer of the driver. Each turn has another deadline, and setting a timer can cost a system
/// call. So a timer that fires early enough is kept.
pub(crate) struct DriverTimer(Option<(Instant, Sleep)>);

impl Default for DriverTimer {
    /// The descriptor that all timers share is opened with the first node, even if that node never
    /// waits.
    fn default() -> DriverTimer {
        drop(sleep_until(Instant::now()));
        DriverTimer(None)
    }
}

impl DriverTimer {
    /// Waits for `span` or less. The caller has to check the clock again.
    pub(crate) async fn within(&mut self, span: Duration) {
        let at = Instant::now() + span;
        let (_, timer) = match &mut self.0 {
            Some(set) if set.0 <= at => set,
            late_or_none => late_or_none.insert((at, sleep_until(at))),
        };
        timer.await;
        self.0 = None;
    }
}

#[cfg(test)]
mod tests {
    use futures_lite::future::{block_on, poll_once};

    use super::*;

    const SOON: Duration = Duration::from_millis(1);
    const NEVER: Duration = Duration::from_secs(100_000);

    #[test]
    fn timers_of_many_threads_fire_and_none_is_early() {
        let sleeper = || {
            for span in (0..200).map(Duration::from_micros) {
                // The earliest timer is often one that was dropped.
                block_on(poll_once(Timers.sleep(span / 2)));
                assert_eq!(block_on(poll_once(Timers.sleep(Duration::MAX))), None);
                let began = Instant::now();
                block_on(Timers.sleep(span));
                assert!(began.elapsed() >= span);
            }
        };
        std::thread::scope(|scope| (0..8).for_each(|_| _ = scope.spawn(sleeper)));
    }

    #[test]
    fn it_fires_for_an_earlier_deadline() {
        block_on(async {
            let mut timer = DriverTimer::default();
            assert_eq!(poll_once(timer.within(NEVER)).await, None);
            timer.within(SOON).await;
        });
    }

    #[test]
    fn a_timer_that_is_early_enough_is_kept_and_fires_once() {
        block_on(async {
            let mut timer = DriverTimer::default();
            assert_eq!(poll_once(timer.within(NEVER / 2)).await, None);
            let set = timer.0.as_ref().map(|(at, _)| *at);
            assert_eq!(poll_once(timer.within(NEVER)).await, None);
            assert_eq!(timer.0.as_ref().map(|(at, _)| *at), set);
            timer.within(SOON).await;
            assert_eq!(poll_once(timer.within(NEVER)).await, None, "it has fired");
        });
    }
}
