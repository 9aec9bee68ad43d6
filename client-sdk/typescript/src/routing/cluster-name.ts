// Tells the client's cluster from others.

import type { GetTopologyResponse } from "../generated/seatgrid/v1/cluster.js";

/** The uid is empty while a node starts. */
export type ClusterName = Pick<GetTopologyResponse, "clusterId" | "clusterUid" | "shardCount">;

/** Whether the clusters have the same configuration, as a restored one has. */
export function isAlike(own: ClusterName, other: ClusterName): boolean {
  return own.clusterId === other.clusterId && own.shardCount === other.shardCount;
}

/** Whether the names prove that the clusters differ. */
export function isForeign(own: ClusterName, other: ClusterName): boolean {
  if (!isAlike(own, other)) return true;
  const hasBothUids = own.clusterUid !== "" && other.clusterUid !== "";
  return hasBothUids && own.clusterUid !== other.clusterUid;
}

/** Ends the message about a cluster that has the id of the client's. */
export const NEW_CLIENT_HINT =
  "a client follows only a restore of its cluster, so create a new client if the change is intended";

/**
 * What the nodes with the client's uid have reported. A restored node reports its history before it
 * has a uid. So the greatest history id of all nodes cannot tell whether a cluster is newer.
 */
export class Lineage {
  #uid = "";
  /** Empty unless the cluster was restored. */
  #originUid = "";
  #history = 0n;
  #isDrill = false;

  learn(view: GetTopologyResponse): void {
    this.#uid = view.clusterUid;
    if (view.originUid !== "") this.#originUid = view.originUid;
    if (view.history > this.#history) this.#history = view.history;
    this.#isDrill ||= view.drill;
  }

  /** Whether the view's cluster is a later restore of the client's. */
  isRestoredAs(view: GetTopologyResponse): boolean {
    // Test sales and real sales must not mix, in either direction.
    if (view.drill || this.#isDrill) return false;
    // The cluster is new, or its backup did not say where it was from.
    if (view.originUid === "") return false;
    const isSameLine = view.originUid === this.#uid || view.originUid === this.#originUid;
    // An earlier restore that is started again lacks the later sales, and is not closed.
    return isSameLine && view.history > this.#history;
  }

  /** A drill is known as one before it has a uid. Its history id must not be taken over. */
  isOtherDrill(view: GetTopologyResponse): boolean {
    const isLive = this.#uid !== "" && !this.#isDrill;
    return isLive && view.drill && view.clusterUid !== this.#uid;
  }
}

/** Describes a cluster for a message, with what distinguishes it from `other`. */
export function describe(name: ClusterName, other: ClusterName): string {
  const id = `\`${name.clusterId}\``;
  if (name.clusterId !== other.clusterId) return id;
  if (name.shardCount !== other.shardCount) return `${id} with ${name.shardCount} shards`;
  return name.clusterUid === "" ? `${id} without a uid` : `${id} with the uid ${name.clusterUid}`;
}

/** The value of the metadata `seatgrid-cluster-bin`. */
export function wireName({ clusterId, clusterUid }: ClusterName): Buffer {
  return Buffer.from(`${clusterUid}/${clusterId}`);
}
