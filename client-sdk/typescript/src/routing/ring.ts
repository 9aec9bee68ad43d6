// Maps trips to shards exactly as nodes do: XXH3, then jump consistent hash.

import { createXXHash3 } from "hash-wasm";

import { invalid } from "../errors.js";

/** Bounds the cache of shards, which saves a few microseconds per call. */
const MAX_CACHED_TRIPS = 65_536;
const MAX_TRIP_ID_BYTES = 128;

/** Returns the 64-bit XXH3 as 16 hexadecimal digits. */
export type Hash = (data: string | Uint8Array) => string;

export async function loadHash(): Promise<Hash> {
  const hasher = await createXXHash3();
  return (data) => hasher.init().update(data).digest("hex");
}

export class Ring {
  readonly #shards = new Map<string, number>();

  constructor(
    private readonly hash: Hash,
    private readonly shardCount: number,
  ) {}

  shardOf(tripId: string): number {
    let shard = this.#shards.get(tripId);
    if (shard === undefined) {
      if (typeof tripId !== "string" || !tripId || Buffer.byteLength(tripId) > MAX_TRIP_ID_BYTES) {
        throw invalid("tripId", `must be a string of 1 to ${MAX_TRIP_ID_BYTES} bytes`);
      }
      shard = jumpHash(BigInt(`0x${this.hash(tripId)}`), this.shardCount);
      if (this.#shards.size >= MAX_CACHED_TRIPS) this.#shards.clear();
      this.#shards.set(tripId, shard);
    }
    return shard;
  }
}

/** Lamping and Veach, "A Fast, Minimal Memory, Consistent Hash Algorithm", 2014. */
function jumpHash(key: bigint, buckets: number): number {
  let bucket = 0;
  for (let next = 0; next < buckets;) {
    bucket = next;
    key = BigInt.asUintN(64, key * 2_862_933_555_777_941_757n + 1n);
    next = Math.floor((bucket + 1) * (2 ** 31 / (Number(key >> 33n) + 1)));
  }
  return bucket;
}
