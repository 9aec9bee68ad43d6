// Hands the results of per-shard tasks to one reader.

import { unlessAborted } from "../abort.js";

/** Senders wait until their item is taken, so the queue has at most one item per sender. */
export class Mailbox<T> {
  readonly #queue = new Set<{ item: T; taken: () => void }>();
  #failure: { error: unknown } | undefined;
  #wake: (() => void) | undefined;

  /** Withdraws the item if the signal is aborted first. Returns whether it was taken. */
  async send(item: T, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return false;
    const { promise: receipt, resolve: taken } = Promise.withResolvers<void>();
    const letter = { item, taken };
    this.#queue.add(letter);
    this.#wake?.();
    await unlessAborted(receipt, signal);
    return !this.#queue.delete(letter);
  }

  /** Makes the reader throw. */
  fail(error: unknown): void {
    this.#failure ??= { error };
    this.#wake?.();
  }

  async receive(signal: AbortSignal): Promise<T> {
    for (;;) {
      signal.throwIfAborted();
      if (this.#failure !== undefined) throw this.#failure.error;
      const [letter] = this.#queue;
      if (letter !== undefined) {
        this.#queue.delete(letter);
        letter.taken();
        return letter.item;
      }
      await unlessAborted(new Promise<void>((resolve) => (this.#wake = resolve)), signal);
    }
  }
}
