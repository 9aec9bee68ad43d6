//! A timer for moments that come and go and are seldom reached.
//!
//! Whoever sets a timer that goes off before all others wakes the runtime's thread, so that it sleeps no longer than that:
//! a system call, and one more look at everything. So a timer that is set already goes on, and is set again only when it
//! has gone off.

use std::pin::Pin;

use tokio::time::{Instant, Sleep};

/// Goes off at one moment after the other, none of which is before an earlier one.
#[derive(Debug, Default)]
pub(super) struct LazyTimer {
    set: Option<Pin<Box<Sleep>>>,
}

impl LazyTimer {
    /// Until a moment, or for ever.
    pub(super) async fn until(&mut self, moment: Option<Instant>) {
        let Some(moment) = moment else { return std::future::pending().await };
        while Instant::now() < moment {
            let set = self.set.get_or_insert_with(|| Box::pin(tokio::time::sleep_until(moment)));
            set.as_mut().await;
            self.set = None;
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn a_timer_that_is_set_goes_on() {
        let (mut timer, start) = (LazyTimer::default(), Instant::now());
        let at = |ms| Some(start + Duration::from_millis(ms));
        let ms = Duration::from_millis;
        tokio::time::timeout(ms(2), timer.until(at(5))).await.expect_err("it is too early");
        let first = timer.set.as_ref().map(|set| set.deadline());
        assert_eq!(first, at(5));
        tokio::time::timeout(ms(1), timer.until(at(7))).await.expect_err("it is too early");
        assert_eq!(timer.set.as_ref().map(|set| set.deadline()), first);
        tokio::time::timeout(ms(10), timer.until(None)).await.expect_err("nothing is waited for");
        timer.until(at(14)).await;
        assert_eq!(Some(Instant::now()), at(14));
        timer.until(at(14)).await;
        assert_eq!(Some(Instant::now()), at(14), "it is past");
    }
}
