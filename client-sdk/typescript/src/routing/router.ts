// Chooses the node for an attempt, and learns from the attempts that fail.

import type { Channel } from "../transport/channel.js";
import type { Failure } from "../transport/failure.js";
import type { Node } from "./node.js";
import type { Topology } from "./topology.js";

/** Interval between topology requests while calls avoid a leader that is foreign or broken. */
const PROBE_INTERVAL_MS = 250;

/** A hint shows only for this long that an address leads to several nodes. */
const BALANCED_MS = 10_000;

/** Lower is better. Among equals, the node of the previous attempt comes last. */
const RANK = { healthy: 0, doubtful: 2, lastResort: 4, previous: 1 };

export interface Route {
  readonly node: Node;
  /** Whether the node may pass the request on. */
  readonly forward: boolean;
}

export class Router {
  #turn = Math.floor(Math.random() * 1_000);

  constructor(private readonly topology: Topology) {}

  /** Returns the direct route, unless that does not work or the caller needs a `detour`. */
  toLeader(shard: number, detour: boolean, previous: Node | undefined, now: number): Route {
    const leader = this.topology.leader(shard)?.node;
    if (leader === undefined) this.topology.markStale();
    else if (isUnusable(leader)) this.topology.markStale(PROBE_INTERVAL_MS);
    else if (leader.isShared || now < leader.balancedUntil) return this.toAnyNode(previous);
    else if (!detour) return { node: leader, forward: false };
    return this.toAnyNode(previous, leader);
  }

  /** Rotates over the healthiest nodes. */
  toAnyNode(previous: Node | undefined, avoided?: Node): Route {
    const { nodes } = this.topology;
    const ranks = nodes.map(
      (node) => rank(node, avoided) + (node === previous ? RANK.previous : 0),
    );
    const lowest = Math.min(...ranks);
    const best = nodes.filter((_, index) => ranks[index] === lowest);
    return { node: best[this.#turn++ % best.length]!, forward: true };
  }

  /** Records an attempt that is overdue on a silent connection. */
  recordSilence({ node }: Route, channel: Channel | undefined): void {
    node.breaker.failure();
    if (channel !== undefined) channel.isSuspect = true;
  }

  /** Returns whether the next attempt needs a detour, as long as the leader stays the same. */
  recordFailure({ node, forward }: Route, channel: Channel | undefined, failure: Failure): boolean {
    if (!failure.isReply) {
      node.breaker.failure();
      return !forward;
    }
    this.topology.recordFailure(node, failure);
    // The leader hints of another cluster name that cluster's nodes.
    if (node.membership === "foreign") return !forward;
    node.breaker.success();
    const named = this.topology.learn(failure.problem?.leader);
    if (failure.code !== "NOT_LEADER") return false;
    // Behind a load balancer, a new connection can lead to a node that has a leader.
    if (forward) channel?.retire();
    if (named === node) node.balancedUntil = performance.now() + BALANCED_MS;
    return named === undefined || named === node;
  }
}

function isUnusable(node: Node): boolean {
  return node.breaker.isOpen || node.membership === "foreign";
}

function rank(node: Node, avoided: Node | undefined): number {
  if (node === avoided || node.breaker.isOpen) return RANK.lastResort;
  return node.breaker.isHealthy ? RANK.healthy : RANK.doubtful;
}
