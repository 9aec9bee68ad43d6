//! Counts the seats and waitlist entries that commands visit, so that tests can assert costs
//! without a clock. Other builds count nothing.

#[cfg(test)]
thread_local! {
    pub(in crate::seat_map) static STEPS: std::cell::Cell<u64> = const { std::cell::Cell::new(0) };
}

#[inline(always)]
pub(in crate::seat_map) fn step() {
    #[cfg(test)]
    STEPS.set(STEPS.get() + 1);
}
