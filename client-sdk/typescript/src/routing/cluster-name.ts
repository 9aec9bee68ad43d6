// Tells the client's cluster from others.

import type { GetTopologyResponse } from "../generated/seatgrid/v1/cluster.js";

/** The uid is empty while a node starts. */
export type ClusterName = Pick<GetTopologyResponse, "clusterId" | "clusterUid" | "shardCount">;

/** Whether the clusters have the same configuration, as a recreated one has. */
export function isAlike(own: ClusterName, other: ClusterName): boolean {
  return own.clusterId === other.clusterId && own.shardCount === other.shardCount;
}

/** Whether the names prove that the clusters differ. */
export function isForeign(own: ClusterName, other: ClusterName): boolean {
  if (!isAlike(own, other)) return true;
  const hasBothUids = own.clusterUid !== "" && other.clusterUid !== "";
  return hasBothUids && own.clusterUid !== other.clusterUid;
}

/** Describes a cluster for a message, with what distinguishes it from `other`. */
export function describe(name: ClusterName, other: ClusterName): string {
  const id = `\`${name.clusterId}\``;
  if (name.clusterId !== other.clusterId) return id;
  if (name.shardCount !== other.shardCount) return `${id} with ${name.shardCount} shards`;
  return `${id} with the uid ${name.clusterUid}`;
}

/** The value of the metadata `seatgrid-cluster-bin`. */
export function wireName({ clusterId, clusterUid }: ClusterName): Buffer {
  return Buffer.from(`${clusterUid}/${clusterId}`);
}
