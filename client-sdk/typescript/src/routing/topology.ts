// The client's view of the cluster: its nodes and the leader of each shard.

import {
  invalid,
  InvalidRequestError,
  malformed,
  UnavailableError,
  type AnyError,
} from "../errors.js";
import type { GetTopologyResponse } from "../generated/seatgrid/v1/cluster.js";
import type { LeaderHint } from "../generated/seatgrid/v1/types.js";
import type { Dialer } from "../transport/dialer.js";
import { Failure } from "../transport/failure.js";
import {
  describe,
  isAlike,
  isForeign,
  Lineage,
  NEW_CLIENT_HINT,
  wireName,
  type ClusterName,
} from "./cluster-name.js";
import { Node, type NodeSettings } from "./node.js";
import { supportedView } from "./release.js";

const MAX_SHARDS = 4_096;
const IDLE_POLL_INTERVAL_MS = 10_000;
/** The first time between polls while the uid is unknown. */
const UID_POLL_INTERVAL_MS = 250;
/** Minimum time between polls, so that a burst of failures triggers only one. */
export const POLL_INTERVAL_MS = 50;
/** Time for one node's view, in addition to the connect timeout. */
const VIEW_TIMEOUT_MS = 500;

/** A new object for each change of the id or the address. Nodes can share an address. */
export interface Leader {
  readonly id: bigint;
  readonly node: Node;
}

interface Shard {
  leader: Leader | undefined;
  term: bigint;
  /** Called for each new leader, and when the leader's address turns out to be foreign. */
  listeners: Set<() => void>;
}

/** The result of one topology request. */
interface Answer {
  node: Node;
  view: GetTopologyResponse | undefined;
  /** Undefined if the view was merged. */
  error: AnyError | undefined;
}

export class Topology {
  /** How often the client has followed its endpoints to a restored cluster. */
  adoptions = 0;
  /** The greatest history id that a node has reported. */
  history = 0n;
  #name: ClusterName = { clusterId: "", clusterUid: "", shardCount: 0 };
  /** The number of views that had the client's uid. */
  #ownViews = 0;
  /** The advertised nodes and the configured endpoints, by address. */
  readonly #nodes = new Map<string, Node>();
  /** The configured endpoints. A DNS name among them may lead to other nodes later. */
  readonly #seeds: Set<Node>;
  readonly #lineage = new Lineage();
  /** What each node has listed, if its last request succeeded. */
  readonly #views = new Map<Node, Node[]>();
  /** The request in flight to each node, and the generation of the connection that it uses. */
  readonly #asking = new Map<Node, { generation: number; answer: Promise<Answer> }>();
  #shards: Shard[] = [];
  #timer: NodeJS.Timeout | undefined;
  readonly #createdAt = performance.now();
  #lastPollAt = 0;
  #nextPollAt = Infinity;
  #closed = false;

  constructor(
    endpoints: readonly string[],
    private readonly dialer: Dialer,
    private readonly settings: NodeSettings,
  ) {
    if (endpoints.length === 0) throw invalid("endpoints", "must name at least one node");
    this.#seeds = new Set(endpoints.map((endpoint) => this.#add(dialer.address(endpoint))));
  }

  get clusterId(): string {
    return this.#name.clusterId;
  }

  get shardCount(): number {
    return this.#shards.length;
  }

  /** The nodes that calls can be routed to. Never empty: foreign ones fail a call unsent. */
  get nodes(): Node[] {
    const all = [...this.#nodes.values()];
    const own = all.filter((node) => node.membership === "member");
    if (own.length > 0) return own;
    const possible = all.filter((node) => node.membership !== "foreign");
    return possible.length > 0 ? possible : all;
  }

  leader(shard: number): Leader | undefined {
    return this.#shards[shard]?.leader;
  }

  /** Applies a leader hint, and returns the node that it names. */
  learn(hint: LeaderHint | undefined): Node | undefined {
    const shard = hint && this.#shards[hint.shard];
    const node = shard && this.#advertised(hint.endpoint);
    if (shard && node) setLeader(shard, hint.nodeId, node);
    return node;
  }

  /** Excludes a node that has refused a request as meant for another cluster. */
  recordFailure(node: Node, failure: Failure): void {
    if (!failure.isOtherCluster) return;
    const own = `the client's cluster is \`${this.clusterId}\``;
    this.#exclude(node, `${own}, but ${node.address} answered: ${failure.message}`);
    this.markStale();
  }

  /** Adds to the cause of a failure that an address leads to another cluster, if one does. */
  explain(cause: string): string {
    const mismatches = [...this.#nodes.values()].flatMap((node) => node.mismatch ?? []);
    const isExplained = mismatches.length === 0 || mismatches.includes(cause);
    return isExplained ? cause : `${cause}; ${mismatches[0]}`;
  }

  /** Returns a function that unsubscribes. */
  onNewLeader(shard: number, listener: () => void): () => void {
    this.#shards[shard]?.listeners.add(listener);
    return () => this.#shards[shard]?.listeners.delete(listener);
  }

  /** Requests a poll, at most `intervalMs` after the last one. */
  markStale(intervalMs = POLL_INTERVAL_MS): void {
    const at = this.#lastPollAt + intervalMs;
    if (at >= this.#nextPollAt || this.#closed) return;
    this.#nextPollAt = at;
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.#poll(), Math.max(at - performance.now(), 0)).unref();
  }

  /** Merges the views of all nodes. Fails if none responds. */
  async refresh(onView?: () => void): Promise<AnyError | undefined> {
    this.#restartTimer();
    const ask = async (node: Node): Promise<Answer> => {
      const answer = await this.#ask(node);
      if (answer.error === undefined) onView?.();
      return answer;
    };
    const errors = (await this.#askAll(ask)).map(({ error }) => error);
    if (errors.includes(undefined)) return undefined;
    // A rejected credential says more than an unreachable node.
    return errors.find((error) => error?.kind === "invalid") ?? errors[0];
  }

  close(): void {
    this.#closed = true;
    clearTimeout(this.#timer);
    for (const node of this.#nodes.values()) node.close();
  }

  /** Does not ask a node again that has yet to answer the last poll. */
  #poll(): void {
    this.#restartTimer();
    void this.#askAll((node) => {
      const pending = this.#asking.get(node);
      return pending?.generation === node.connection.generation ? pending.answer : this.#ask(node);
    });
  }

  /**
   * Each view is merged as it arrives. Only the complete round can show that the client's cluster
   * is gone, and that a configured endpoint leads to its replacement.
   */
  async #askAll(ask: (node: Node) => Promise<Answer>): Promise<Answer[]> {
    const ownViews = this.#ownViews;
    const answers = await Promise.all([...this.#nodes.values()].map(ask));
    const isOwnAlive = this.#ownViews > ownViews;
    if (isOwnAlive || this.#closed) return answers;
    const replacement = answers.find((answer) => this.#showsReplacement(answer))?.view;
    if (replacement === undefined) return answers;
    this.#adopt(replacement);
    return answers.map((answer) => {
      const { node, view } = answer;
      return view === undefined ? answer : this.#record(node, view);
    });
  }

  /** An advertised address can lead to any cluster, so only a configured endpoint counts. */
  #showsReplacement({ node, view }: Answer): boolean {
    if (view === undefined || !this.#seeds.has(node)) return false;
    return this.#isNamesake(view) && this.#lineage.isRestoredAs(view);
  }

  /** Whether only its uid tells the view's cluster from the client's. */
  #isNamesake(view: GetTopologyResponse): boolean {
    return isAlike(this.#name, view) && isForeign(this.#name, view);
  }

  /** Terms and history ids of different clusters are not comparable. */
  #adopt(name: ClusterName): void {
    this.#setName(name);
    this.adoptions++;
    this.history = 0n;
    this.#views.clear();
    for (const shard of this.#shards) {
      shard.leader = undefined;
      shard.term = 0n;
    }
  }

  /** Pipelines notice the new name, and open another stream. */
  #setName({ clusterId, clusterUid, shardCount }: ClusterName): void {
    this.#name = { clusterId, clusterUid, shardCount };
    this.dialer.cluster = wireName(this.#name);
  }

  #restartTimer(): void {
    [this.#lastPollAt, this.#nextPollAt] = [performance.now(), Infinity];
    this.markStale(IDLE_POLL_INTERVAL_MS);
  }

  /** Merges one node's view. */
  #ask(node: Node): Promise<Answer> {
    const timeoutMs = this.settings.connectTimeoutMs + VIEW_TIMEOUT_MS;
    const response = supportedView(node.connection, timeoutMs);
    const { generation } = node.connection;
    const answer = response.then((result): Answer => {
      if (this.#asking.get(node)?.generation === generation) this.#asking.delete(node);
      if (!this.#closed) return this.#record(node, result);
      return { node, view: undefined, error: new UnavailableError("the client is closed") };
    });
    this.#asking.set(node, { generation, answer });
    return answer;
  }

  #record(node: Node, result: GetTopologyResponse | Failure | InvalidRequestError): Answer {
    if (result instanceof Failure) return this.#recordError(node, unanswered(node, result));
    if (result instanceof InvalidRequestError) {
      this.#exclude(node, result.message);
      return this.#recordError(node, result);
    }
    const error = this.#accept(node, result);
    if (error !== undefined) return this.#recordError(node, error, result);
    node.breaker.success();
    return { node, view: result, error };
  }

  #recordError(node: Node, error: AnyError, view?: GetTopologyResponse): Answer {
    node.breaker.failure();
    this.#views.delete(node);
    this.#forgetIfUnlisted(node);
    return { node, view, error };
  }

  #accept(node: Node, view: GetTopologyResponse): AnyError | undefined {
    const error = this.#checkCluster(node, view);
    if (error !== undefined) return error;
    if (this.shardCount === 0) {
      this.#setName(view);
      const unknown = (): Shard => ({ leader: undefined, term: 0n, listeners: new Set() });
      this.#shards = Array.from({ length: view.shardCount }, unknown);
    }
    if (this.#name.clusterUid === "") this.#learnUid(node, view);
    if (view.clusterUid === this.#name.clusterUid) this.#ownViews++;
    const hasOwnUid = view.clusterUid !== "" && view.clusterUid === this.#name.clusterUid;
    if (hasOwnUid) this.#lineage.learn(view);
    if (view.history < this.history) {
      node.admit("outdated");
      return new UnavailableError(`${node.address} predates a restore or unsafe recovery`);
    }
    node.admit("member");
    // Terms of different histories are not comparable.
    if (view.history > this.history) this.#shards.forEach((shard) => (shard.term = 0n));
    this.history = view.history;
    const known = this.#nodes.size;
    this.#views.set(node, this.#merge(view));
    // Calls prefer nodes that have answered.
    if (this.#nodes.size > known) this.markStale();
    return undefined;
  }

  #learnUid(node: Node, view: GetTopologyResponse): void {
    // An advertised address could lead to another cluster with the same id.
    if (view.clusterUid !== "" && this.#seeds.has(node)) return this.#setName(view);
    // A new cluster gets its uid within seconds, but the configured endpoints may be gone for good.
    // So the interval grows with the client's age.
    this.markStale(Math.max(performance.now() - this.#createdAt, UID_POLL_INTERVAL_MS));
  }

  /** Excludes a node whose view is not one of the client's cluster. */
  #checkCluster(node: Node, view: GetTopologyResponse): AnyError | undefined {
    if (view.shardCount === 0 || view.shardCount > MAX_SHARDS) {
      const reason = `${node.address} reports ${view.shardCount} shards`;
      this.#exclude(node, reason);
      return malformed(reason);
    }
    const isOther = isForeign(this.#name, view) || this.#lineage.isOtherDrill(view);
    if (this.shardCount === 0 || !isOther) return undefined;
    const own = `the client's cluster is ${describe(this.#name, view)}`;
    const other = `${node.address} belongs to another cluster, ${describe(view, this.#name)}`;
    const hint = view.clusterId === this.clusterId ? `; ${NEW_CLIENT_HINT}` : "";
    const mismatch = `${own}, but ${other}${hint}`;
    this.#exclude(node, mismatch);
    return new UnavailableError(mismatch);
  }

  #exclude(node: Node, mismatch: string): void {
    const wasForeign = node.membership === "foreign";
    node.exclude(mismatch);
    if (wasForeign) return;
    // The node has not refused a watch that began before the client knew its cluster's uid.
    for (const shard of this.#shards) {
      if (shard.leader?.node === node) shard.listeners.forEach((listener) => listener());
    }
  }

  /** Ignores leaders from older terms. Returns the nodes that the view lists. */
  #merge(view: GetTopologyResponse): Node[] {
    const byId = new Map<bigint, Node>();
    for (const { nodeId, endpoint } of view.nodes) {
      const node = this.#advertised(endpoint);
      if (node !== undefined) byId.set(nodeId, node);
    }
    const listed = [...byId.values()];
    for (const node of listed) node.isShared = listed.indexOf(node) !== listed.lastIndexOf(node);
    for (const seen of view.shards) {
      const [shard, leader] = [this.#shards[seen.shard], byId.get(seen.leader)];
      if (shard === undefined || leader === undefined || seen.term < shard.term) continue;
      shard.term = seen.term;
      setLeader(shard, seen.leader, leader);
    }
    return listed;
  }

  /** Returns undefined if the endpoint is empty or invalid. */
  #advertised(endpoint: string): Node | undefined {
    try {
      const node = this.#add(this.dialer.address(endpoint));
      if (node.membership === "unknown") node.admit("member");
      return node;
    } catch {
      return undefined;
    }
  }

  #add(address: string): Node {
    const node = this.#nodes.get(address) ?? new Node(address, this.dialer, this.settings);
    this.#nodes.set(address, node);
    return node;
  }

  /** Drops a node that has left the cluster or changed its address. */
  #forgetIfUnlisted(node: Node): void {
    // During an outage there is no view, and every node may come back.
    const views = [...this.#views.values()];
    if (views.length === 0 || views.some((listed) => listed.includes(node))) return;
    for (const shard of this.#shards.filter(({ leader }) => leader?.node === node)) {
      [shard.leader, shard.term] = [undefined, 0n];
    }
    if (this.#seeds.has(node) || this.#nodes.get(node.address) !== node) return;
    this.#nodes.delete(node.address);
    node.close();
  }
}

function setLeader(shard: Shard, id: bigint, node: Node): void {
  if (shard.leader?.id === id && shard.leader.node === node) return;
  shard.leader = { id, node };
  shard.listeners.forEach((listener) => listener());
}

function unanswered({ address }: Node, failure: Failure): AnyError {
  if (failure.deniesAccess) return failure.toError();
  const prefix = failure.mayHaveExecuted ? `${address}: ` : "";
  return new UnavailableError(prefix + failure.message);
}
