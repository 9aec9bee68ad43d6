// Notices when the stream of a watch is silent, and measures how long no node has served it.

import { POLL_INTERVAL_MS, type Topology } from "../routing/topology.js";

/** The interval of the progress marks on an idle stream. */
export const PROGRESS_MS = 500;
/** Time without a message after which the client looks for a new leader. */
const QUIET_MS = 700;
/** Time without a message after which the watch resumes elsewhere. */
const SILENCE_MS = 1_500;

export class Liveness {
  /** Doubles with each silent stream, so that a large snapshot gets through. */
  #limitMs = SILENCE_MS;
  /** When the wait for the next message began. Infinity if none is expected. */
  #waitingSince = Infinity;
  /** The start of the outage, unless another message arrives. */
  #servedUntil = performance.now();
  #timer: NodeJS.Timeout | undefined;
  #onSilent: (() => void) | undefined;

  constructor(
    private readonly topology: Topology,
    private readonly maxOutageMs: number,
  ) {}

  /** The time until the maximum outage is reached. */
  get remainingMs(): number {
    return this.#servedUntil + this.maxOutageMs - performance.now();
  }

  /** Starts to monitor a stream that is being opened. */
  start(onSilent: () => void): void {
    this.#onSilent = onSilent;
    this.#waitingSince = performance.now();
    this.#schedule(QUIET_MS);
  }

  /** Stops the clocks while the reader is busy. */
  suspend(): void {
    this.#waitingSince = this.#servedUntil = Infinity;
  }

  /** Starts the wait for the next message. */
  expect(): void {
    this.#waitingSince = performance.now();
    this.#servedUntil = this.#waitingSince + PROGRESS_MS;
    if (this.#timer === undefined) this.#schedule(QUIET_MS);
  }

  resetLimit(): void {
    this.#limitMs = SILENCE_MS;
  }

  stop(): void {
    clearTimeout(this.#timer);
    this.#timer = this.#onSilent = undefined;
    this.#waitingSince = Infinity;
  }

  /** Starts the outage, unless it has begun already. */
  interrupt(): void {
    this.#servedUntil = Math.min(this.#servedUntil, performance.now());
  }

  #schedule(delayMs: number): void {
    clearTimeout(this.#timer);
    const delay = Math.max(Math.min(delayMs, this.remainingMs), 0);
    // Checking after I/O lets messages that arrived while the event loop was blocked count.
    this.#timer = setTimeout(() => setImmediate(() => this.#check()), delay);
  }

  #check(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    if (this.#waitingSince === Infinity) return;
    const waitedMs = performance.now() - this.#waitingSince;
    if (waitedMs >= this.#limitMs || this.remainingMs <= 0) {
      this.#limitMs *= 2;
      this.#onSilent?.();
    } else if (waitedMs >= QUIET_MS) {
      this.topology.markStale();
      this.#schedule(POLL_INTERVAL_MS);
    } else {
      this.#schedule(QUIET_MS - waitedMs);
    }
  }
}
