// Inspects and administers consumer groups.

import { scoped } from "../abort.js";
import type { Dispatcher } from "../dispatcher.js";
import { UnavailableError } from "../errors.js";
import * as pb from "../generated/seatgrid/v1/feed.js";
import { required, wireText } from "../model/basics.js";
import type { CallOptions } from "../options.js";
import { Failure } from "../transport/failure.js";
import { methods } from "../transport/methods.js";
import { wireCursor, withFeedErrors, type FeedStart } from "./read.js";

/** A consumer group on one shard. */
export interface GroupState {
  name: string;
  /** The next change to deliver. */
  offset: bigint;
  /** Changes with every new consumer and every reset. */
  epoch: bigint;
  /** The last consumer to claim the shard, and the end of its lease. */
  consumer: string;
  leaseUntilMs: number;
  /** Later offsets that restores have skipped. */
  skippedOffsets?: bigint;
}

export interface ShardFeed {
  shard: number;
  firstOffset: bigint;
  /** A group's lag is this minus its offset and its skipped offsets. */
  endOffset: bigint;
  bytes: bigint;
  groups: GroupState[];
}

export interface ResetGroupRequest {
  group: string;
  shard: number;
  to: FeedStart;
}

/** Prefers each shard's leader, and otherwise the replica with the most changes. */
export async function describeFeed(
  { topology, settings }: Dispatcher,
  options: CallOptions = {},
): Promise<ShardFeed[]> {
  const best = new Map<number, { leads: boolean; feed: pb.ShardFeed }>();
  let failure: Failure | undefined;
  const complete = new AbortController();
  await scoped([options.signal, complete.signal], async (signal) => {
    const attempt = { timeoutMs: options.deadlineMs ?? settings.deadlineMs, signal };
    const views = topology.nodes.map(async (node) => {
      const view = await node.connection.call(methods.describeFeed, [new Uint8Array()], attempt);
      if (view instanceof Failure) {
        if (failure?.retryable !== false) failure = view;
        return;
      }
      for (const feed of view.shards) {
        const [leads, known] = [topology.leader(feed.shard) === node, best.get(feed.shard)];
        if (!known || leads || (!known.leads && feed.endOffset > known.feed.endOffset)) {
          best.set(feed.shard, { leads, feed });
        }
      }
      if ([...best.values()].every(({ leads }) => leads)) complete.abort();
    });
    await Promise.all(views);
  });
  options.signal?.throwIfAborted();
  if (best.size === 0) throw failure?.toError() ?? new UnavailableError("no node responded");
  const feeds = [...best.values()].map(({ feed }) => ({ ...feed, groups: feed.groups.map(state) }));
  return feeds.sort((a, b) => a.shard - b.shard);
}

export async function resetGroup(
  dispatcher: Dispatcher,
  { group, shard, to }: ResetGroupRequest,
  options?: CallOptions,
): Promise<GroupState> {
  const request = { group, shard, action: pb.GroupAction.RESET, cursor: wireCursor(to) };
  return required("group", await updateGroup(dispatcher, request, options));
}

export async function deleteGroup(
  dispatcher: Dispatcher,
  group: string,
  shards: number[],
  options?: CallOptions,
): Promise<boolean> {
  const action = pb.GroupAction.DELETE;
  const deletions = shards.map((shard) =>
    updateGroup(dispatcher, { group, shard, action }, options),
  );
  return (await Promise.all(deletions)).some((last) => last !== undefined);
}

export async function updateGroup(
  dispatcher: Dispatcher,
  fields: Partial<pb.UpdateGroupRequest>,
  options?: CallOptions,
): Promise<GroupState | undefined> {
  const request = pb.UpdateGroupRequest.create({
    ...fields,
    group: wireText("group", fields.group),
  });
  const response = dispatcher.call(methods.updateGroup, request, { shard: request.shard }, options);
  const { group } = await withFeedErrors(request.shard, response);
  return group && state(group);
}

function state(wire: pb.GroupState): GroupState {
  return { ...wire, leaseUntilMs: Number(wire.leaseUntilMs) };
}
