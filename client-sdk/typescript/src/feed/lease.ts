// Serves one leased shard: delivers its changes, commits offsets and renews the lease.

import { onAbort, scoped, sleep, unlessAborted } from "../abort.js";
import type { Dispatcher } from "../dispatcher.js";
import { isRetryable, RefusedError } from "../errors.js";
import { GroupAction } from "../generated/seatgrid/v1/feed.js";
import { wireCount } from "../model/basics.js";
import { BACKOFF_CAP_MS } from "../retry/backoff.js";
import { updateGroup, type GroupState } from "./groups.js";
import type { Mailbox } from "./mailbox.js";
import { pollFeed, wireCursor, type FeedBatch } from "./read.js";

/**
 * A non-empty batch for a consumer. Its shard delivers nothing more until it is committed or
 * abandoned, so deliveries can be processed concurrently. Disposing abandons it.
 */
export interface Delivery extends FeedBatch, Disposable {
  /** Aborted when the lease ends. Another member may then be processing the same changes. */
  readonly revoked: AbortSignal;
  /**
   * Records that the group has processed the changes, or only the first `count`. Fails with
   * `GROUP_FENCED` if the lease was lost. After any error the consumer keeps working, and the
   * changes may be delivered again.
   */
  commit(count?: number): Promise<void>;
  /** Has the changes delivered again. Does nothing after `commit`. */
  abandon(): void;
}

export interface LeaseTerms {
  group: string;
  shard: number;
  leaseMs: number;
  maxChanges: number | undefined;
  largeLayouts: boolean;
  /** The response to the claim. Offsets never go back, so committing its offset only renews. */
  claimed: GroupState;
  /** When the claim was sent. */
  claimedAt: number;
}

export class Lease {
  readonly #ended = new AbortController();
  #handOver = new AbortController();
  /** The last commit of a delivery, which the lease must outlast. Resolves to its success. */
  #committing = Promise.resolve(true);

  constructor(
    private readonly dispatcher: Dispatcher,
    private readonly terms: LeaseTerms,
    private readonly deliveries: Mailbox<Delivery>,
  ) {}

  /** Asks the lease to end before its next delivery, or withdraws that request. */
  setHandOver(asked: boolean): void {
    if (asked) this.#handOver.abort();
    else if (this.#handOver.signal.aborted) this.#handOver = new AbortController();
  }

  /** Runs until the lease is lost or handed over, a read fails, or `stopped` is aborted. */
  async serve(stopped: AbortSignal): Promise<void> {
    const unsubscribe = onAbort(stopped, () => this.#ended.abort());
    const renewing = this.#keepRenewed();
    await this.#deliver().catch((error: unknown) => this.deliveries.fail(error));
    unsubscribe();
    this.#ended.abort();
    // A commit or renewal that arrived after the release would take the lease again.
    const [isHeld] = await Promise.all([renewing, this.#committing]);
    if (isHeld) {
      const release = this.#commit(this.terms.claimed.offset, 0);
      await release.catch(this.dispatcher.settings.onBackgroundError);
    }
  }

  async #deliver(): Promise<void> {
    const { shard, maxChanges, largeLayouts, claimed } = this.terms;
    const ended = this.#ended.signal;
    for (let offset = claimed.offset; !ended.aborted;) {
      const query = { shard, offset, maxChanges, largeLayouts };
      const batch = await scoped([ended, this.#handOver.signal], (signal) =>
        pollFeed(this.dispatcher, query, signal).catch((error: unknown) => {
          if (!signal.aborted) throw error;
        }),
      );
      if (!batch) return;
      // The group has to pass other tenants' changes, or it would fall behind the retention.
      const next = batch.changes.length === 0 ? this.#skip(batch) : await this.#offer(batch);
      if (next === undefined) {
        // Keeps a handler that always fails from spinning.
        await sleep(BACKOFF_CAP_MS, ended);
      } else {
        if (!(await this.#committing)) return;
        offset = next;
      }
    }
  }

  #skip({ nextOffset }: FeedBatch): bigint {
    this.#commitProgress(nextOffset).catch(this.dispatcher.settings.onBackgroundError);
    return nextOffset;
  }

  /** Returns the offset that is being committed, or undefined if the delivery was abandoned. */
  async #offer(batch: FeedBatch): Promise<bigint | undefined> {
    const revoked = this.#ended.signal;
    const { promise: decision, resolve: decide } = Promise.withResolvers<bigint | undefined>();
    let committed: Promise<void> | undefined;
    let isAbandoned = false;
    // The caller may reorder or consume the array.
    const offsets = batch.changes.map((change) => change.offset);
    const commit = async (count?: number): Promise<void> => {
      if (committed === undefined) {
        if (revoked.aborted || isAbandoned) {
          const reason = isAbandoned ? "the delivery was abandoned" : "the shard's lease has ended";
          throw new RefusedError("GROUP_FENCED", reason);
        }
        const offset = offsets[wireCount("count", count ?? offsets.length)] ?? batch.nextOffset;
        committed = this.#commitProgress(offset);
        decide(offset);
      }
      return committed;
    };
    const abandon = (): void => {
      isAbandoned = true;
      decide(undefined);
    };
    const delivery = { ...batch, revoked, commit, abandon, [Symbol.dispose]: abandon };
    await this.deliveries.send(delivery, revoked);
    return unlessAborted(decision, revoked);
  }

  #commitProgress(offset: bigint): Promise<void> {
    const commit = this.#commit(offset, this.terms.leaseMs);
    this.#committing = commit.then(
      () => true,
      () => false,
    );
    return commit;
  }

  /** Renews until the lease ends. Returns false if it was revoked or has run out. */
  async #keepRenewed(): Promise<boolean> {
    const { leaseMs, claimed, claimedAt } = this.terms;
    let isHeld = true;
    const lose = (): void => {
      isHeld = false;
      this.#ended.abort();
    };
    let expiry = setTimeout(lose, Math.max(claimedAt + leaseMs - performance.now(), 0));
    for (;;) {
      await sleep(leaseMs / 4, this.#ended.signal);
      if (this.#ended.signal.aborted) break;
      const sentAt = performance.now();
      try {
        await this.#commit(claimed.offset, leaseMs);
        clearTimeout(expiry);
        expiry = setTimeout(lose, Math.max(sentAt + leaseMs - performance.now(), 0));
      } catch (error) {
        this.dispatcher.settings.onBackgroundError(error);
        if (!isRetryable(error)) lose();
      }
    }
    clearTimeout(expiry);
    return isHeld;
  }

  async #commit(offset: bigint, leaseMs: number): Promise<void> {
    const { group, shard, claimed } = this.terms;
    await updateGroup(this.dispatcher, {
      action: GroupAction.COMMIT,
      group,
      shard,
      leaseMs,
      epoch: claimed.epoch,
      cursor: wireCursor({ offset }),
    });
  }
}
