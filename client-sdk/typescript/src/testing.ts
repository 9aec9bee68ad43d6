// Runs a real, temporary cluster for tests. Import it from "seatgrid/testing".

/// <reference lib="esnext.disposable" preserve="true" />

export { ClusterError, findBinary } from "./testing/binary.js";
export { TestCluster, type Shop, type TestClusterOptions } from "./testing/cluster.js";
