// Follows the feeds of several shards without storing anything in the cluster.

import type { Dispatcher } from "../dispatcher.js";
import { invalid } from "../errors.js";
import { Subscription, type SubscriptionOptions } from "../subscription.js";
import { Mailbox } from "./mailbox.js";
import { pollFeed, readFeed, type FeedBatch, type FeedStart } from "./read.js";

export interface TailOptions extends SubscriptionOptions {
  /** Also reads the layouts of more than 10,000 seats in `definition`. */
  largeLayouts?: boolean;
}

/** Yields each change once, in order within each shard and thus within each trip. */
export class FeedTail extends Subscription<FeedBatch> {
  readonly #offsets: Map<number, bigint>;
  readonly #largeLayouts: boolean | undefined;
  readonly #batches = new Mailbox<FeedBatch>();

  /** @internal */
  constructor(
    dispatcher: Dispatcher,
    offsets: Iterable<readonly [number, bigint]>,
    options: TailOptions,
  ) {
    const shards = new Map(offsets);
    if (shards.size === 0) throw invalid("offsets", "must name at least one shard");
    super(dispatcher, options);
    this.#offsets = shards;
    this.#largeLayouts = options.largeLayouts;
    for (const [shard, offset] of shards) {
      this.#follow(dispatcher, shard, offset).catch((error: unknown) => this.#batches.fail(error));
    }
  }

  /** The next offset of each shard. Save them, and pass them to `resumeFeed`. */
  get offsets(): Map<number, bigint> {
    return new Map(this.#offsets);
  }

  protected async pull(): Promise<FeedBatch> {
    for (;;) {
      const batch = await this.#batches.receive(this.stopped);
      this.#offsets.set(batch.shard, batch.nextOffset);
      if (batch.changes.length > 0) return batch;
    }
  }

  async #follow(dispatcher: Dispatcher, shard: number, offset: bigint): Promise<void> {
    const largeLayouts = this.#largeLayouts;
    while (!this.stopped.aborted) {
      const batch = await pollFeed(dispatcher, { shard, offset, largeLayouts }, this.stopped);
      offset = batch.nextOffset;
      await this.#batches.send(batch, this.stopped);
    }
  }
}

export async function tailFeed(
  dispatcher: Dispatcher,
  from: FeedStart,
  options: TailOptions,
): Promise<FeedTail> {
  const resolve = async (shard: number): Promise<[number, bigint]> => {
    const batch = await readFeed(dispatcher, { shard, from, maxChanges: 1 }, options);
    return [shard, batch.changes[0]?.offset ?? batch.nextOffset];
  };
  return new FeedTail(dispatcher, await Promise.all(dispatcher.shards.map(resolve)), options);
}
