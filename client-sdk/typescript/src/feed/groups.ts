// Inspects and administers consumer groups.

import { scoped, sleep } from "../abort.js";
import type { Dispatcher } from "../dispatcher.js";
import * as pb from "../generated/seatgrid/v1/feed.js";
import { required, wireText } from "../model/basics.js";
import { inRange, MAX_TIMEOUT_MS, type CallOptions } from "../options.js";
import type { Topology } from "../routing/topology.js";
import { Failure } from "../transport/failure.js";
import { methods, updateLease } from "../transport/methods.js";
import { wireCursor, withFeedErrors, type FeedStart } from "./read.js";

/** How long `describeFeed` waits for the leaders once another node has answered. */
const LEADER_WAIT_MS = 250;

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

export async function describeFeed(
  dispatcher: Dispatcher,
  options: CallOptions = {},
): Promise<ShardFeed[]> {
  const { settings, topology } = dispatcher;
  const { signal, deadlineMs = settings.deadlineMs } = options;
  const deadline = performance.now() + inRange("deadlineMs", deadlineMs, MAX_TIMEOUT_MS);
  const timeoutMs = Math.min(settings.attemptTimeoutMs, deadlineMs / 2);
  let feeds = await askAllNodes(topology, timeoutMs, signal);
  signal?.throwIfAborted();
  if (feeds.length === 0) {
    // Unlike those requests, this call is retried, and it reports an error.
    const rest = { ...options, deadlineMs: Math.max(deadline - performance.now(), 1) };
    const rpc = { shard: 0, anyNode: true, timeoutMs };
    feeds = (await dispatcher.call(methods.describeFeed, {}, rpc, rest)).shards;
  }
  const described = feeds.map((feed) => ({ ...feed, groups: feed.groups.map(state) }));
  return described.sort((a, b) => a.shard - b.shard);
}

/** Prefers each shard's leader, and otherwise the replica with the most changes. */
async function askAllNodes(
  topology: Topology,
  timeoutMs: number,
  stopped: AbortSignal | undefined,
): Promise<pb.ShardFeed[]> {
  const best = new Map<number, { leads: boolean; feed: pb.ShardFeed }>();
  const complete = new AbortController();
  await scoped([stopped, complete.signal], async (signal) => {
    const call = { timeoutMs, signal };
    const views = topology.nodes.map(async (node) => {
      const view = await node.connection.call(methods.describeFeed, [new Uint8Array()], call);
      if (view instanceof Failure) return topology.recordFailure(node, view);
      for (const feed of view.shards) {
        const [leads, known] = [topology.leader(feed.shard)?.node === node, best.get(feed.shard)];
        if (!known || leads || (!known.leads && feed.endOffset > known.feed.endOffset)) {
          best.set(feed.shard, { leads, feed });
        }
      }
      if ([...best.values()].every(({ leads }) => leads)) complete.abort();
      else void sleep(LEADER_WAIT_MS, signal).then(() => complete.abort());
    });
    await Promise.all(views);
  });
  return [...best.values()].map(({ feed }) => feed);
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
  const rpc = { shard: request.shard, timeoutMs: dispatcher.settings.attemptTimeoutMs };
  // A late claim or commit is checked against the lease and the epoch. The other actions are not.
  const isChecked =
    request.action === pb.GroupAction.CLAIM || request.action === pb.GroupAction.COMMIT;
  const method = isChecked ? updateLease : methods.updateGroup;
  const response = dispatcher.call(method, request, rpc, options);
  const { group } = await withFeedErrors(request.shard, response);
  return group && state(group);
}

function state(wire: pb.GroupState): GroupState {
  return { ...wire, leaseUntilMs: Number(wire.leaseUntilMs) };
}
