//! A timer for deadlines that move often and rarely expire.
//!
//! Registering a new earliest timer wakes tokio's driver, which costs a system call and an extra
//! poll. This timer stays armed and is reset only after it fires.

use std::pin::Pin;

use tokio::time::{Instant, Sleep};

/// Waits for a non-decreasing sequence of deadlines.
#[derive(Debug, Default)]
pub(super) struct LazyTimer {
    set: Option<Pin<Box<Sleep>>>,
}

impl LazyTimer {
    /// Waits until `moment`, or forever if it is `None`.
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
        let mut timer = LazyTimer::default();
        let start = Instant::now();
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
