// A per-node circuit breaker.

const THRESHOLD = 5;
const COOLDOWN_MS = 250;

/** Opens after consecutive transport failures, and then allows one probe per cooldown. */
export class Breaker {
  #failures = 0;
  #openUntil = 0;

  allow(): boolean {
    if (this.#failures < THRESHOLD) return true;
    const now = performance.now();
    if (now < this.#openUntil) return false;
    this.#openUntil = now + COOLDOWN_MS;
    return true;
  }

  /** Records a reply. A refusal also counts. */
  success(): void {
    this.#failures = 0;
  }

  failure(): void {
    this.#failures++;
    this.#openUntil = performance.now() + COOLDOWN_MS;
  }
}
