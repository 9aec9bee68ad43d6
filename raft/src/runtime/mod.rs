//! openraft's runtime: tokio with controllable randomness and wake-up order.
//!
//! Production uses system randomness. After [`simulate`], a thread uses a seeded generator and runs
//! blocking work inline, which makes it deterministic.

mod gate;
mod watch;

use std::cell::RefCell;
use std::convert::Infallible;
use std::future::Future;
use std::sync::LazyLock;
use std::time::Duration;

use openraft::AsyncRuntime;
use openraft::impls::TokioRuntime;
use rand::rngs::StdRng;
use rand::{Rng as _, SeedableRng as _, TryRng};
use tokio::runtime::{Builder, Handle, RuntimeFlavor};

pub use gate::{Gate, Gated};
pub use watch::OrderedWatch;

thread_local! {
    /// This thread's generator, if it is simulated.
    static SEEDED_RNG: RefCell<Option<StdRng>> = const { RefCell::new(None) };

    /// Lowers the thread's priority on first access, if the system allows it.
    static LOW_PRIORITY: () = {
        // On Linux the nice value is per thread, unlike in POSIX.
        #[cfg(target_os = "linux")]
        let _ = rustix::process::nice(NICE_INCREMENT);
    };
}

/// Nice increment for snapshot I/O threads: about a tenth of a core against one busy thread.
#[cfg(target_os = "linux")]
const NICE_INCREMENT: i32 = 10;

/// Puts this thread in simulation mode: randomness derives from `seed` and blocking work runs
/// inline.
pub fn simulate(seed: u64) {
    SEEDED_RNG.set(Some(StdRng::seed_from_u64(seed)));
}

/// Whether this thread is in simulation mode.
#[must_use]
pub fn is_simulated() -> bool {
    SEEDED_RNG.with_borrow(Option::is_some)
}

/// Runs blocking work on a low-priority thread, or inline in simulation mode.
///
/// # Errors
/// When the work panics or the runtime shuts down.
pub async fn blocking<T: Send + 'static>(
    work: impl FnOnce() -> T + Send + 'static,
) -> Result<T, tokio::task::JoinError> {
    if is_simulated() {
        return Ok(work());
    }
    let work = || {
        LOW_PRIORITY.with(|()| ());
        work()
    };
    // After `long_running`, any blocking thread of the runtime can become a worker, and a thread
    // cannot raise its priority again.
    static POOL: LazyLock<Option<tokio::runtime::Runtime>> =
        LazyLock::new(|| Builder::new_current_thread().thread_name("storage").build().ok());
    match POOL.as_ref().filter(|_| has_workers()) {
        Some(pool) => pool.spawn_blocking(work).await,
        None => tokio::task::spawn_blocking(work).await,
    }
}

/// Runs work that occupies this thread for long, while another thread takes over its tasks.
pub fn long_running<T>(work: impl FnOnce() -> T) -> T {
    if has_workers() { tokio::task::block_in_place(work) } else { work() }
}

fn has_workers() -> bool {
    Handle::try_current().is_ok_and(|it| it.runtime_flavor() == RuntimeFlavor::MultiThread)
}

/// A random number generator that is seeded in simulation mode and system-backed otherwise.
#[derive(Debug, Default)]
pub struct RuntimeRng;

impl RuntimeRng {
    fn draw<T>(from_seed: impl FnOnce(&mut StdRng) -> T, from_system: impl FnOnce() -> T) -> T {
        SEEDED_RNG.with_borrow_mut(|rng| match rng {
            Some(seeded) => from_seed(seeded),
            None => from_system(),
        })
    }
}

impl TryRng for RuntimeRng {
    type Error = Infallible;

    fn try_next_u32(&mut self) -> Result<u32, Infallible> {
        Ok(Self::draw(|seeded| seeded.next_u32(), || rand::rng().next_u32()))
    }

    fn try_next_u64(&mut self) -> Result<u64, Infallible> {
        Ok(Self::draw(|seeded| seeded.next_u64(), || rand::rng().next_u64()))
    }

    fn try_fill_bytes(&mut self, bytes: &mut [u8]) -> Result<(), Infallible> {
        // Only one of the two runs, but both would borrow the bytes.
        let bytes = RefCell::new(bytes);
        Self::draw(
            |seeded| seeded.fill_bytes(&mut bytes.borrow_mut()),
            || rand::rng().fill_bytes(&mut bytes.borrow_mut()),
        );
        Ok(())
    }
}

/// The runtime that openraft is given.
#[derive(Debug)]
pub struct Runtime(TokioRuntime);

impl AsyncRuntime for Runtime {
    type JoinError = tokio::task::JoinError;
    type JoinHandle<T: Send + 'static> = tokio::task::JoinHandle<T>;
    type Sleep = tokio::time::Sleep;
    type Instant = <TokioRuntime as AsyncRuntime>::Instant;
    type TimeoutError = tokio::time::error::Elapsed;
    type Timeout<R, T: Future<Output = R> + Send> = tokio::time::Timeout<T>;
    type ThreadLocalRng = RuntimeRng;
    type Mpsc = <TokioRuntime as AsyncRuntime>::Mpsc;
    type Watch = OrderedWatch;
    type Oneshot = <TokioRuntime as AsyncRuntime>::Oneshot;
    type Mutex<T: Send + 'static> = <TokioRuntime as AsyncRuntime>::Mutex<T>;

    fn spawn<T>(future: T) -> Self::JoinHandle<T::Output>
    where
        T: Future + Send + 'static,
        T::Output: Send + 'static,
    {
        match Gate::current() {
            Some(gate) => TokioRuntime::spawn(gate.guard(future)),
            None => TokioRuntime::spawn(future),
        }
    }

    fn sleep(duration: Duration) -> Self::Sleep {
        TokioRuntime::sleep(duration)
    }

    fn sleep_until(deadline: Self::Instant) -> Self::Sleep {
        TokioRuntime::sleep_until(deadline)
    }

    fn timeout<R, F: Future<Output = R> + Send>(
        duration: Duration,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout(duration, future)
    }

    fn timeout_at<R, F: Future<Output = R> + Send>(
        deadline: Self::Instant,
        future: F,
    ) -> Self::Timeout<R, F> {
        TokioRuntime::timeout_at(deadline, future)
    }

    fn is_panic(join_error: &Self::JoinError) -> bool {
        join_error.is_panic()
    }

    fn thread_rng() -> RuntimeRng {
        RuntimeRng
    }

    fn new(threads: usize) -> Self {
        Self(TokioRuntime::new(threads))
    }

    fn block_on<F, T>(&mut self, future: F) -> T
    where
        F: Future<Output = T>,
    {
        self.0.block_on(future)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_runtime_passes_the_openraft_suite() {
        openraft::rt::testing::Suite::<Runtime>::test_all();
    }

    #[cfg(target_os = "linux")]
    #[tokio::test]
    async fn only_blocking_work_runs_at_low_priority() {
        let nice = || rustix::process::getpriority_process(None).unwrap();
        let before = nice();
        for _ in 0..2 {
            assert_eq!(blocking(nice).await.unwrap(), (before + NICE_INCREMENT).min(19));
        }
        assert_eq!(nice(), before);
    }

    #[test]
    fn a_simulators_thread_draws_the_same_numbers_again() {
        let draw = || {
            std::thread::spawn(|| {
                simulate(7);
                [RuntimeRng.next_u64(), RuntimeRng.next_u64()]
            })
        };
        assert_eq!(draw().join().unwrap(), draw().join().unwrap());
        assert!(!is_simulated(), "another thread's seed is not this one's");
    }
}
