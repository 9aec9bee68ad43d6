// Shares a group's shards evenly between its members, without a coordinator.
//
// The members are the consumers that have a lease. A consumer without one makes itself known by
// leasing the join group on shard 0. All SDKs derive the same quotas from this list, so they can
// share a group.

import type { GroupState, ShardFeed } from "./groups.js";

export interface Member {
  name: string;
  group: string;
  joinGroup: string;
  /** The shards that it is serving, in ascending order. */
  owned: number[];
}

export interface Plan {
  claim: number[];
  release: number[];
  /** Lease the join group. */
  join: boolean;
  /** Delete the join group. */
  endJoin: boolean;
}

export function plan(feeds: ShardFeed[], member: Member, nowMs: number): Plan {
  const { name, group, joinGroup, owned } = member;
  const isOther = (state: GroupState | undefined): state is GroupState =>
    state !== undefined && state.leaseUntilMs > nowMs && state.consumer !== name;
  const members = new Set([name]);
  const free: number[] = [];
  for (const feed of feeds.filter(({ shard }) => !owned.includes(shard))) {
    const state = feed.groups.find((each) => each.name === group);
    if (isOther(state)) members.add(state.consumer);
    else free.push(feed.shard);
  }
  const joining = feeds[0]?.groups.find((each) => each.name === joinGroup);
  const otherJoins = isOther(joining);
  if (otherJoins) members.add(joining.consumer);

  const rank = [...members].filter((other) => other < name).length;
  const share = Math.floor(feeds.length / members.size);
  const quota = Math.max(share + Number(rank < feeds.length % members.size), 1);
  const claim = free.slice(0, Math.max(quota - owned.length, 0));
  const wantsToJoin = owned.length === 0 && members.size <= feeds.length;
  return {
    claim,
    release: owned.slice(quota),
    join: wantsToJoin && claim.length === 0 && !otherJoins,
    endJoin: !wantsToJoin && joining !== undefined && !otherJoins,
  };
}
