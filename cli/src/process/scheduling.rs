//! Keeps a node's worker threads from interrupting the threads that wake them.
//!
//! A round wakes the workers once per shard. By default, Linux may run a woken worker at once, on
//! the core of the thread that woke it. That thread then waits with an entry unwritten or with the
//! other shards not yet woken. Under `SCHED_BATCH`, a worker keeps its share of the CPU and takes
//! an idle core at once, but does not preempt a running thread when it wakes.

/// Applies to the calling thread, unless the operator has chosen a policy for the process.
#[cfg(target_os = "linux")]
#[expect(unsafe_code, reason = "the policy is set by C functions")]
pub(crate) fn wake_without_preempting() {
    // SAFETY: the parameters are integers, for which zero is valid. The pointers outlive the calls.
    unsafe {
        let thread = libc::pthread_self();
        let mut policy = 0;
        let mut parameters: libc::sched_param = std::mem::zeroed();
        let is_known = libc::pthread_getschedparam(thread, &mut policy, &mut parameters) == 0;
        if is_known && policy == libc::SCHED_OTHER {
            // A sandbox may refuse this, which only costs throughput.
            libc::pthread_setschedparam(thread, libc::SCHED_BATCH, &parameters);
        }
    }
}

#[cfg(not(target_os = "linux"))]
pub(crate) fn wake_without_preempting() {}

#[cfg(test)]
#[cfg(target_os = "linux")]
mod tests {
    use super::*;

    fn policy() -> i32 {
        let stat = std::fs::read_to_string("/proc/thread-self/stat").expect("this is Linux");
        let fields = stat.rsplit(") ").next().expect("there is a last piece");
        fields.split(' ').nth(38).expect("a field").parse().expect("a number")
    }

    #[test]
    fn only_the_calling_thread_changes_its_policy() {
        let inherited = policy();
        let worker = std::thread::spawn(|| {
            wake_without_preempting();
            policy()
        });
        let expected = if inherited == libc::SCHED_OTHER { libc::SCHED_BATCH } else { inherited };
        assert_eq!(worker.join().expect("it does not panic"), expected);
        assert_eq!(policy(), inherited);
    }
}
