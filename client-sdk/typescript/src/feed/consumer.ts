// A member of a consumer group.

import { randomBytes } from "node:crypto";

import { sleep } from "../abort.js";
import type { Dispatcher } from "../dispatcher.js";
import { hasCode, isRetryable } from "../errors.js";
import { GroupAction } from "../generated/seatgrid/v1/feed.js";
import { required, wireText } from "../model/basics.js";
import { inRange } from "../options.js";
import { BACKOFF_CAP_MS } from "../retry/backoff.js";
import { Subscription, type SubscriptionOptions } from "../subscription.js";
import { plan } from "./balance.js";
import { Delivered } from "./delivered.js";
import { deleteGroup, describeFeed, updateGroup, type GroupState } from "./groups.js";
import { Lease, type Delivery } from "./lease.js";
import { Mailbox } from "./mailbox.js";
import { wireCursor, type FeedStart } from "./read.js";

/** Longest interval between checks for free shards and new members. */
const BALANCE_INTERVAL_MS = 1_000;

export interface GroupOptions {
  /** 1 to 64 ASCII letters, digits, `.`, `_` or `-`. */
  group: string;
  /** Where a new group starts. Default: `"oldest"`. */
  start?: FeedStart;
  /** How long a crashed member blocks its shards, 1,000 to 600,000. Default: 10,000. */
  leaseMs?: number;
  /** The maximum size of a delivery, up to 10,000. Default: 1,000. */
  maxChanges?: number;
  /** Also reads the layouts of more than 10,000 seats in `definition`. */
  largeLayouts?: boolean;
}

/**
 * Receives the changes of its share of the shards, at least once and in order per trip. Closing it
 * hands the shards over to the other members.
 */
export class Consumer extends Subscription<Delivery> {
  readonly #dispatcher: Dispatcher;
  readonly #options: Required<GroupOptions>;
  readonly #name = `${process.pid}-${randomBytes(8).toString("hex")}`;
  /** The name is hashed because the group's can have the maximum length. */
  readonly #joinGroup: string;
  readonly #deliveries = new Mailbox<Delivery>();
  readonly #leases = new Map<number, { lease: Lease; served: Promise<unknown> }>();
  readonly #delivered: Delivered;
  readonly #joined: Promise<void>;
  readonly #running: Promise<void>;

  private constructor(dispatcher: Dispatcher, group: GroupOptions, options: SubscriptionOptions) {
    const resolved = {
      group: wireText("group", group.group),
      start: group.start ?? "oldest",
      leaseMs: inRange("leaseMs", group.leaseMs ?? 10_000, 600_000, 1_000),
      maxChanges: inRange("maxChanges", group.maxChanges ?? 1_000, 10_000),
      largeLayouts: group.largeLayouts ?? false,
    };
    super(dispatcher, options);
    // A client that closes still has to hand over the leases.
    this.#dispatcher = dispatcher.admitted;
    this.#options = resolved;
    this.#joinGroup = `_join.${dispatcher.hash(resolved.group)}`;
    this.#delivered = new Delivered(this.#dispatcher, this.stopped);
    this.#joined = this.#balance();
    this.#running = this.#joined.then(
      () => this.#run(),
      () => undefined,
    );
  }

  /** @internal */
  static async join(
    dispatcher: Dispatcher,
    group: GroupOptions,
    options: SubscriptionOptions,
  ): Promise<Consumer> {
    const consumer = new Consumer(dispatcher, group, options);
    try {
      await consumer.#joined;
    } catch (error) {
      await consumer.close();
      options.signal?.throwIfAborted();
      throw error;
    }
    return consumer;
  }

  protected async pull(): Promise<Delivery> {
    for (;;) {
      const delivery = await this.#deliveries.receive(this.stopped);
      await this.#checkBeforeDelivery();
      // The check can take longer than the lease.
      if (delivery.revoked.aborted) continue;
      this.#delivered.record(delivery);
      return delivery;
    }
  }

  async #checkBeforeDelivery(): Promise<void> {
    for (;;) {
      try {
        return await this.#delivered.checkIfDue();
      } catch (error) {
        this.stopped.throwIfAborted();
        if (!isRetryable(error)) throw error;
        this.#dispatcher.settings.onBackgroundError(error);
        await sleep(BACKOFF_CAP_MS, this.stopped);
      }
    }
  }

  protected override async finish(): Promise<void> {
    await this.#running;
    await Promise.all([...this.#leases.values()].map(({ served }) => served));
    // A member that is still joining creates the join group again.
    await this.#endJoin().catch(this.#dispatcher.settings.onBackgroundError);
  }

  async #run(): Promise<void> {
    for (;;) {
      await sleep(Math.min(BALANCE_INTERVAL_MS, this.#options.leaseMs / 4), this.stopped);
      if (this.stopped.aborted) return;
      await this.#balance().catch((error: unknown) => this.#report(error));
      // A loss is also reported if there is nothing to deliver. Balancing does not wait for that.
      this.#delivered.checkIfDue().catch((error: unknown) => this.#report(error));
    }
  }

  #report(error: unknown): void {
    if (isRetryable(error)) this.#dispatcher.settings.onBackgroundError(error);
    else this.#deliveries.fail(error);
  }

  /** Claims are never aborted, because their leases would be left to expire. */
  async #balance(): Promise<void> {
    const feeds = await describeFeed(this.#dispatcher, { signal: this.stopped });
    const owned = [...this.#leases.keys()].sort((a, b) => a - b);
    const { group } = this.#options;
    const member = { name: this.#name, group, joinGroup: this.#joinGroup, owned };
    const { claim, release, join, endJoin } = plan(feeds, member, Date.now());
    for (const [shard, { lease }] of this.#leases) lease.setHandOver(release.includes(shard));
    const claims = await Promise.allSettled(claim.map((shard) => this.#lease(shard)));
    if (join) await this.#claim(this.#joinGroup, 0, "end");
    // A deletion is not resent after a lost reply. The next round repeats it if necessary.
    else if (endJoin) await this.#endJoin().catch((error: unknown) => this.#report(error));
    for (const each of claims) if (each.status === "rejected") throw each.reason;
  }

  async #lease(shard: number): Promise<void> {
    const claimedAt = performance.now();
    const claimed = await this.#claim(this.#options.group, shard, this.#options.start);
    if (claimed === undefined) return;
    this.#delivered.requireCheck();
    const terms = { ...this.#options, shard, claimed, claimedAt };
    const lease = new Lease(this.#dispatcher, terms, this.#deliveries);
    const served = lease.serve(this.stopped).finally(() => this.#leases.delete(shard));
    this.#leases.set(shard, { lease, served });
  }

  /** Returns undefined if another member has the lease. */
  async #claim(group: string, shard: number, start: FeedStart): Promise<GroupState | undefined> {
    try {
      const state = await updateGroup(this.#dispatcher, {
        action: GroupAction.CLAIM,
        group,
        shard,
        consumer: this.#name,
        leaseMs: this.#options.leaseMs,
        cursor: wireCursor(start),
      });
      return required("group", state);
    } catch (error) {
      if (hasCode(error, "GROUP_FENCED")) return undefined;
      throw error;
    }
  }

  async #endJoin(): Promise<void> {
    await deleteGroup(this.#dispatcher, this.#joinGroup, [0]);
  }
}
