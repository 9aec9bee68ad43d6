// Finds out whether a restore has lost changes that a consumer has delivered.
//
// A restore also takes the group's offset back. A consumer that claims the shard again reads from
// there without an error, so only its own record of what it has delivered can show the loss.

import type { Dispatcher } from "../dispatcher.js";
import { CursorExpiredError } from "../errors.js";
import { readFeed, type FeedBatch } from "./read.js";

export class Delivered {
  /** By shard, the offset after the last delivered change. It outlasts the lease. */
  readonly #offsets = new Map<number, bigint>();
  #isCheckDue = false;
  /** The history id at the start of the last check. */
  #history: bigint;
  #checking: Promise<void> | undefined;

  constructor(
    private readonly dispatcher: Dispatcher,
    private readonly stopped: AbortSignal,
  ) {
    this.#history = dispatcher.topology.history;
  }

  record({ shard, changes }: FeedBatch): void {
    this.#offsets.set(shard, changes.at(-1)!.offset + 1n);
  }

  requireCheck(): void {
    this.#isCheckDue = true;
  }

  /** Throws `CursorExpiredError` for a lost change. After any error, the check is still due. */
  async checkIfDue(): Promise<void> {
    for (;;) {
      if (this.dispatcher.topology.history !== this.#history) this.requireCheck();
      if (!this.#isCheckDue && this.#checking === undefined) return;
      this.#checking ??= this.#checkAll().finally(() => (this.#checking = undefined));
      await this.#checking;
    }
  }

  async #checkAll(): Promise<void> {
    this.#isCheckDue = false;
    this.#history = this.dispatcher.topology.history;
    try {
      await Promise.all([...this.#offsets].map(([shard, offset]) => this.#check(shard, offset)));
    } catch (error) {
      this.requireCheck();
      throw error;
    }
  }

  async #check(shard: number, offset: bigint): Promise<void> {
    try {
      const query = { shard, from: { offset }, maxChanges: 1 };
      await readFeed(this.dispatcher, query, { signal: this.stopped });
    } catch (error) {
      // Another member may have had the shard for longer than the feed retains its changes.
      const isTrimmed = error instanceof CursorExpiredError && !error.lostHistory;
      if (!isTrimmed) throw error;
      this.#offsets.delete(shard);
    }
  }
}
