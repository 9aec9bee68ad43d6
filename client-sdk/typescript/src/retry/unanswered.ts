// Tracks commands with unknown outcomes, so that a later call can mark them as resent.

/** Minimum retention, unless a generation fills up. Callers retry within seconds or minutes. */
const RETENTION_MS = 300_000;
const MAX_GENERATION = 65_536;

/** Two generations of keys. When the young one expires or fills up, it replaces the old one. */
export class Unanswered {
  #young = new Set<string>();
  #old = new Set<string>();
  #since = 0;

  get isEmpty(): boolean {
    return this.#young.size === 0 && this.#old.size === 0;
  }

  has(key: string, now: number): boolean {
    const found = this.#young.has(key) || this.#old.has(key);
    this.#rotate(now);
    return found;
  }

  add(key: string, now: number): void {
    this.#rotate(now);
    this.#young.add(key);
  }

  delete(key: string): void {
    this.#young.delete(key);
    this.#old.delete(key);
  }

  #rotate(now: number): void {
    if (now - this.#since < RETENTION_MS && this.#young.size < MAX_GENERATION) return;
    [this.#old, this.#young, this.#since] = [this.#young, new Set(), now];
  }
}
