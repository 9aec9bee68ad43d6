// The client's view of the cluster: its nodes and the leader of each shard.

import { unlessAborted } from "../abort.js";
import { invalid, malformed, UnavailableError, type AnyError } from "../errors.js";
import type { GetTopologyResponse } from "../generated/seatgrid/v1/cluster.js";
import type { LeaderHint } from "../generated/seatgrid/v1/types.js";
import type { Settings } from "../options.js";
import type { Dialer } from "../transport/dialer.js";
import { Failure } from "../transport/failure.js";
import { methods } from "../transport/methods.js";
import { Node } from "./node.js";

const MAX_SHARDS = 4_096;
const REFRESH_INTERVAL_MS = 10_000;
/** Minimum time between refreshes, so that a burst of failures triggers only one. */
const MIN_REFRESH_INTERVAL_MS = 50;
/** Timeout for one node's view, once it is connected. */
const VIEW_TIMEOUT_MS = 500;

interface Shard {
  leader: Node | undefined;
  term: bigint;
  /** Wakes the calls that are backing off when the leader changes. */
  waiters: Set<() => void>;
}

export class Topology {
  clusterId = "";
  /** The greatest history id that a node has reported. */
  history = 0n;
  /** The nodes that calls are routed to, by address. Never empty. */
  readonly #nodes = new Map<string, Node>();
  /** The configured endpoints. A DNS name among them may lead to other nodes later. */
  readonly #seeds = new Map<string, Node>();
  #shards: Shard[] = [];
  #turn = Math.floor(Math.random() * 1_000);
  #timer: NodeJS.Timeout | undefined;
  #refreshing = false;
  #stale = false;
  readonly #closed = new AbortController();

  constructor(
    endpoints: readonly string[],
    private readonly dialer: Dialer,
    private readonly settings: Settings,
  ) {
    if (endpoints.length === 0) throw invalid("endpoints", "must name at least one node");
    for (const endpoint of endpoints) {
      const node = this.#add(dialer.address(endpoint));
      this.#seeds.set(node.address, node);
    }
  }

  get shardCount(): number {
    return this.#shards.length;
  }

  get nodes(): Node[] {
    return [...this.#nodes.values()];
  }

  leader(shard: number): Node | undefined {
    return this.#shards[shard]?.leader;
  }

  /**
   * Returns the shard's leader. If it is unknown or its circuit breaker is open, returns another
   * node, which may name a new leader.
   */
  route(shard: number): Node | undefined {
    const leader = this.leader(shard);
    if (leader?.breaker.allow()) return leader;
    const others = this.nodes.filter((node) => node !== leader);
    const first = this.#turn++ % Math.max(others.length, 1);
    return [...others.slice(first), ...others.slice(0, first)].find((node) => node.breaker.allow());
  }

  /** Applies a leader hint, and returns the leader that it names. */
  learn(hint: LeaderHint | undefined): Node | undefined {
    const shard = hint && this.#shards[hint.shard];
    const node = shard && this.#advertised(hint.endpoint);
    if (shard && node) setLeader(shard, node);
    return node;
  }

  /** Waits for `ms`, but returns early once `known` no longer leads or the signal is aborted. */
  async waitForLeaderChange(
    shard: number,
    known: Node | undefined,
    ms: number,
    signal: AbortSignal | undefined,
  ): Promise<void> {
    this.markStale();
    if (this.leader(shard) !== known) return;
    let wake!: () => void;
    const woken = new Promise<void>((resolve) => (wake = resolve));
    const timer = setTimeout(wake, ms);
    this.#shards[shard]?.waiters.add(wake);
    await unlessAborted(woken, signal);
    this.#shards[shard]?.waiters.delete(wake);
    clearTimeout(timer);
  }

  /** Requests an early refresh. */
  markStale(): void {
    if (this.#stale) return;
    this.#stale = true;
    if (!this.#refreshing) this.#schedule();
  }

  /** Merges the views of all nodes, and schedules the next refresh. Fails if none responds. */
  async refresh(onView?: () => void): Promise<AnyError | undefined> {
    clearTimeout(this.#timer);
    [this.#refreshing, this.#stale] = [true, false];
    const sources = new Set([...this.#nodes.values(), ...this.#seeds.values()]);
    const current = new Set<Node>();
    let error: AnyError | undefined;
    const ask = async (node: Node): Promise<void> => {
      const result = await this.#ask(node);
      if (Array.isArray(result)) {
        [this.#add(node.address), ...result].forEach((each) => current.add(each));
        onView?.();
      } else if (error?.kind !== "invalid") {
        // A rejected credential says more than an unreachable node.
        error = result;
      }
    };
    await Promise.all([...sources].map(ask));
    // During an outage no node is listed, and every node may come back.
    if (current.size > 0) sources.forEach((node) => current.has(node) || this.#forget(node));
    this.#refreshing = false;
    this.#schedule();
    return current.size > 0 ? undefined : error;
  }

  close(): void {
    this.#closed.abort();
    clearTimeout(this.#timer);
    for (const node of [...this.#nodes.values(), ...this.#seeds.values()]) node.close();
  }

  #schedule(): void {
    clearTimeout(this.#timer);
    if (this.#closed.signal.aborted) return;
    const delay = this.#stale ? MIN_REFRESH_INTERVAL_MS : REFRESH_INTERVAL_MS;
    this.#timer = setTimeout(() => void this.refresh(), delay).unref();
  }

  /** Merges one node's view, and returns the nodes that it lists. */
  async #ask(node: Node): Promise<Node[] | AnyError> {
    const { signal } = this.#closed;
    const attempt = { timeoutMs: this.settings.connectTimeoutMs + VIEW_TIMEOUT_MS, signal };
    const view = await node.connection.call(methods.getTopology, [new Uint8Array()], attempt);
    if (signal.aborted) return new UnavailableError("the client is closed");
    if (view instanceof Failure) {
      if (view.deniesAccess) return view.toError();
      return new UnavailableError(
        view.mayHaveExecuted ? `${node.address}: ${view.message}` : view.message,
      );
    }
    if (view.shardCount === 0 || view.shardCount > MAX_SHARDS) {
      return malformed(`${node.address} reports ${view.shardCount} shards`);
    }
    if (this.shardCount === 0) {
      this.clusterId = view.clusterId;
      const unknown = (): Shard => ({ leader: undefined, term: 0n, waiters: new Set() });
      this.#shards = Array.from({ length: view.shardCount }, unknown);
    } else if (view.shardCount !== this.shardCount || view.clusterId !== this.clusterId) {
      return malformed(`${node.address} belongs to another cluster`);
    }
    if (view.history < this.history) {
      return new UnavailableError(`${node.address} predates a restore or unsafe recovery`);
    }
    // Terms of different histories are not comparable.
    if (view.history > this.history) this.#shards.forEach((shard) => (shard.term = 0n));
    this.history = view.history;
    return this.#merge(view);
  }

  /** Ignores leaders from older terms. */
  #merge(view: GetTopologyResponse): Node[] {
    const byId = new Map<bigint, Node>();
    for (const { nodeId, endpoint } of view.nodes) {
      const node = this.#advertised(endpoint);
      if (node !== undefined) byId.set(nodeId, node);
    }
    for (const seen of view.shards) {
      const [shard, leader] = [this.#shards[seen.shard], byId.get(seen.leader)];
      if (shard === undefined || leader === undefined || seen.term < shard.term) continue;
      shard.term = seen.term;
      setLeader(shard, leader);
    }
    return [...byId.values()];
  }

  /** Returns undefined if the endpoint is empty or invalid. */
  #advertised(endpoint: string): Node | undefined {
    try {
      return this.#add(this.dialer.address(endpoint));
    } catch {
      return undefined;
    }
  }

  #add(address: string): Node {
    const known = this.#nodes.get(address) ?? this.#seeds.get(address);
    const node = known ?? new Node(address, this.dialer, this.settings);
    this.#nodes.set(address, node);
    return node;
  }

  /** Drops a node that has left the cluster or changed its address. */
  #forget(node: Node): void {
    this.#nodes.delete(node.address);
    for (const shard of this.#shards.filter(({ leader }) => leader === node)) {
      shard.term = 0n;
      setLeader(shard, undefined);
    }
    if (!this.#seeds.has(node.address)) node.close();
  }
}

function setLeader(shard: Shard, leader: Node | undefined): void {
  if (shard.leader === leader) return;
  shard.leader = leader;
  shard.waiters.forEach((wake) => wake());
}
