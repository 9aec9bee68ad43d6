// Limits retries to a fraction of all calls.

const TOKENS_PER_CALL = 0.1;
const TOKENS_PER_MS = 0.1;
const BURST = 2_048;

/** A token bucket that keeps retries from multiplying the load during an outage. */
export class RetryBudget {
  #tokens = BURST;
  #filledAt = 0;

  /** Records a call. */
  deposit(): void {
    this.#tokens = Math.min(this.#tokens + TOKENS_PER_CALL, BURST);
  }

  /** Takes a token for a retry, if one is available. */
  withdraw(now: number): boolean {
    this.#tokens = Math.min(this.#tokens + (now - this.#filledAt) * TOKENS_PER_MS, BURST);
    this.#filledAt = now;
    if (this.#tokens < 1) return false;
    this.#tokens--;
    return true;
  }
}
