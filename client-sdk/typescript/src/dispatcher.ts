// Runs pipelined commands and unary RPCs through the retry loop, and owns the connections.

import { sleep } from "./abort.js";
import type { Command, WireReply } from "./commands/build.js";
import { supersededError } from "./commands/superseded.js";
import type { AnyError } from "./errors.js";
import { PipelineCommand } from "./generated/seatgrid/v1/inventory.js";
import { resolveSettings, type CallOptions, type ClientOptions, type Settings } from "./options.js";
import { BACKOFF_CAP_MS } from "./retry/backoff.js";
import { closedError, Retrier } from "./retry/retrier.js";
import type { Feature } from "./routing/features.js";
import type { Node } from "./routing/node.js";
import { loadHash, Ring, type Hash } from "./routing/ring.js";
import { Topology } from "./routing/topology.js";
import { Dialer } from "./transport/dialer.js";
import { Failure } from "./transport/failure.js";
import { encodeRequest, type Method } from "./transport/methods.js";

export interface Rpc {
  shard: number;
  /** Set if the call is a command. */
  write?: { id: string | undefined };
  /** Overrides the attempt timeout. */
  timeoutMs?: number;
  needs?: Feature;
}

/** Background work that must end before the connections close. */
export interface Resource {
  close(): Promise<void>;
}

export class Dispatcher {
  readonly #ring: Ring;
  readonly #retrier: Retrier;
  readonly #resources = new Set<Resource>();
  #closing: Promise<void> | undefined;

  private constructor(
    readonly settings: Settings,
    readonly topology: Topology,
    readonly hash: Hash,
  ) {
    this.#ring = new Ring(hash, topology.shardCount);
    this.#retrier = new Retrier(topology, settings);
  }

  static async connect(endpoints: readonly string[], options: ClientOptions): Promise<Dispatcher> {
    const settings = resolveSettings(options);
    const hash = await loadHash();
    const topology = new Topology(endpoints, new Dialer(options), settings);
    const deadline = performance.now() + settings.deadlineMs;
    for (;;) {
      // One view is enough to start, so a silent node does not delay the first call.
      const error = await new Promise<AnyError | undefined>((resolve, reject) => {
        topology.refresh(() => resolve(undefined)).then(resolve, reject);
      });
      if (error === undefined) return new Dispatcher(settings, topology, hash);
      if (error.kind === "invalid" || performance.now() + BACKOFF_CAP_MS >= deadline) {
        topology.close();
        throw error;
      }
      await sleep(BACKOFF_CAP_MS);
    }
  }

  get shards(): number[] {
    return Array.from({ length: this.topology.shardCount }, (_, shard) => shard);
  }

  /** The attempt timeout for calls that can visit every booking of a trip. */
  get longTimeoutMs(): number {
    return Math.max(this.settings.attemptTimeoutMs, this.settings.deadlineMs / 2);
  }

  shardOf(tripId: string): number {
    return this.#ring.shardOf(tripId);
  }

  /** Sends a command over the pipeline of its shard's leader. */
  async execute<Result>(command: Command<Result>, options?: CallOptions): Promise<Result> {
    const { id, wire, needs } = command;
    const shard = this.shardOf(wire.value.tripId);
    const envelope = PipelineCommand.create();
    envelope.command = wire;
    // Every attempt sends these bytes, even if the caller changes the request meanwhile.
    const body = encodeRequest(PipelineCommand, envelope);
    const reply = await this.#retrier.run<WireReply>(
      {
        shard,
        id,
        needs,
        key: () => this.#key(wire.$case, id, body),
        attempt: (node, resent, deadline) => node.pipeline.submit(body, resent, deadline, options),
      },
      options,
    );
    const refusal = supersededError(wire, reply);
    if (refusal === undefined) return command.result(reply);
    refusal.id = id;
    throw refusal;
  }

  /** Calls a shard's leader. `request` is a list for a client stream. */
  async call<Request, Response>(
    method: Method<Request, Response>,
    request: Request | Request[],
    { shard, write, needs, timeoutMs = this.settings.attemptTimeoutMs }: Rpc,
    options: CallOptions = {},
  ): Promise<Response> {
    const messages = Array.isArray(request) ? request : [request];
    const bodies = messages.map((message) => encodeRequest(method.request, message));
    const { signal, traceparent } = options;
    const attempt = async (
      node: Node,
      resent: boolean,
      deadline: number,
    ): Promise<Response | Failure> => {
      const left = Math.min(timeoutMs, deadline - performance.now());
      const settings = { timeoutMs: left, resent, signal, traceparent };
      const result = await node.connection.call(method, bodies, settings);
      if (!(result instanceof Failure) || result.problem !== undefined) node.breaker.success();
      else if (!signal?.aborted) node.breaker.failure();
      return result;
    };
    const key = write && (() => this.#key(method.path, write.id, Buffer.concat(bodies)));
    return this.#retrier.run({ shard, id: write?.id, key, needs, attempt }, options);
  }

  /** Makes `close` close the resource first. Returns a function that undoes this. */
  register(resource: Resource): () => void {
    if (this.#closing !== undefined) throw closedError();
    this.#resources.add(resource);
    return () => this.#resources.delete(resource);
  }

  close(): Promise<void> {
    this.#closing ??= (async () => {
      await Promise.allSettled([...this.#resources].map((resource) => resource.close()));
      await this.#retrier.drain();
      this.topology.close();
    })();
    return this.#closing;
  }

  #key(kind: string, id: string | undefined, body: Uint8Array): string {
    return this.hash(id === undefined ? body : kind + id.toLowerCase().replaceAll("-", ""));
  }
}
