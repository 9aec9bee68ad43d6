// Runs pipelined commands and unary RPCs through the retry policy, and owns the connections.

import { sleep } from "./abort.js";
import type { Command, WireReply } from "./commands/build.js";
import { supersededError } from "./commands/superseded.js";
import { InternalError, UnknownOutcomeError, type AnyError } from "./errors.js";
import { PipelineCommand } from "./generated/seatgrid/v1/inventory.js";
import { MethodSpec_RetryClass as RetryClass } from "./generated/seatgrid/v1/types.js";
import { Lifecycle } from "./lifecycle.js";
import { wireNames } from "./model/basics.js";
import { resolveSettings, type CallOptions, type ClientOptions, type Settings } from "./options.js";
import { GuardedHolds } from "./payments.js";
import { BACKOFF_CAP_MS } from "./retry/backoff.js";
import type { Policy, Request, Send } from "./retry/call.js";
import { Retrier } from "./retry/retrier.js";
import { loadHash, Ring, type Hash } from "./routing/ring.js";
import { Router } from "./routing/router.js";
import { Topology } from "./routing/topology.js";
import { Settlements } from "./settlements.js";
import { Dialer } from "./transport/dialer.js";
import { Failure } from "./transport/failure.js";
import { encodeRequest, type Endpoint, type Method } from "./transport/methods.js";
import { unaryCommands, unaryRequest } from "./transport/unary-commands.js";

export interface Rpc extends Policy {
  /** The idempotency key of a command that has one. */
  id?: string;
  /** Replaces the failure of an attempt with one that names its cause. */
  explain?: (failure: Failure) => Failure;
}

/** The function behind a method of the client. */
export type Operation<Request, Result> = (
  dispatcher: Dispatcher,
  request: Request,
  options: CallOptions | undefined,
) => Result;

/** What the two dispatchers of a client share. */
interface Parts {
  settings: Settings;
  topology: Topology;
  router: Router;
  hash: Hash;
  ring: Ring;
  retrier: Retrier;
  settlements: Settlements;
  guarded: GuardedHolds;
  lifecycle: Lifecycle;
}

/**
 * Disconnects a client that was not closed, once no call, guard or subscription uses it. Sockets
 * and timers keep the topology alive, so that must not refer to the dispatcher or to the callbacks
 * in the settings.
 */
const forgotten = new FinalizationRegistry<Topology>((topology) => topology.close());

export class Dispatcher {
  readonly settings: Settings;
  readonly topology: Topology;
  readonly router: Router;
  readonly hash: Hash;
  readonly settlements: Settlements;
  readonly guarded: GuardedHolds;
  readonly lifecycle: Lifecycle;
  /** The dispatcher for work that has begun. It still accepts calls while the client closes. */
  readonly admitted: Dispatcher;
  readonly #ring: Ring;
  readonly #retrier: Retrier;

  private constructor(parts: Parts, isAdmitted: boolean) {
    this.settings = parts.settings;
    this.topology = parts.topology;
    this.router = parts.router;
    this.hash = parts.hash;
    this.settlements = parts.settlements;
    this.guarded = parts.guarded;
    this.lifecycle = parts.lifecycle;
    this.#ring = parts.ring;
    this.#retrier = parts.retrier;
    this.admitted = isAdmitted ? this : new Dispatcher(parts, true);
    if (isAdmitted) forgotten.register(this, parts.topology);
  }

  static async connect(
    given: string | readonly string[],
    options: ClientOptions,
  ): Promise<Dispatcher> {
    const list = typeof given === "string" ? given.split(",") : given;
    const endpoints = wireNames("endpoints", list).filter((endpoint) => endpoint.trim() !== "");
    const settings = resolveSettings(options);
    const { connectTimeoutMs, window, deadlineMs } = settings;
    const hash = await loadHash();
    const topology = new Topology(endpoints, new Dialer(options), { connectTimeoutMs, window });
    await discover(topology, deadlineMs);
    return new Dispatcher(assemble(settings, topology, hash), false);
  }

  async history(): Promise<bigint> {
    const error = await this.topology.refresh();
    if (error !== undefined) throw error;
    return this.topology.history;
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

  /** Runs an operation that may make several calls. Closing the client lets it finish. */
  operate<T>(operation: (dispatcher: Dispatcher) => Promise<T>): Promise<T> {
    return this.lifecycle.track(operation(this.lifecycle.isClosing ? this : this.admitted));
  }

  /** Sends a command over the pipeline of its shard's leader, or through another node. */
  async execute<Result>(command: Command<Result>, options?: CallOptions): Promise<Result> {
    const { id, wire, timeoutMs } = command;
    const shard = this.shardOf(wire.value.tripId);
    const envelope = PipelineCommand.create();
    envelope.command = wire;
    // Every attempt sends these bytes, even if the caller changes the request meanwhile.
    const body = encodeRequest(PipelineCommand, envelope);
    const send: Send<WireReply> = ({ node, forward }, attempt, done) => {
      if (!forward) return node.pipeline.submit(body, attempt, done);
      void node.forwarder.send(unaryCommands[wire.$case], unaryRequest(body), attempt).then(done);
    };
    this.settlements.notice(wire, options?.signal);
    const key = (): string => this.#key(wire.$case, id, body);
    const request = { policy: { shard, timeoutMs }, id, key, isOnce: false, send };
    // A payment may begin even if its call is aborted or gets no reply.
    const paid = this.guarded.paidBy(wire);
    for (const hold of paid) hold.payments++;
    let reply: WireReply;
    try {
      reply = await this.#run(request, options);
    } catch (error) {
      const mayHaveRun = error instanceof UnknownOutcomeError || error instanceof InternalError;
      if (!mayHaveRun) for (const hold of paid) hold.payments--;
      throw error;
    }
    const refusal = supersededError(wire, reply);
    if (refusal === undefined) return command.result(reply);
    refusal.id = id;
    throw refusal;
  }

  /** Makes a call with one response. `request` is a list for a client stream. */
  async call<Message, Response>(
    method: Method<Message, Response>,
    request: Message | Message[],
    rpc: Rpc,
    options?: CallOptions,
  ): Promise<Response> {
    const messages = Array.isArray(request) ? request : [request];
    const bodies = messages.map((message) => encodeRequest(method.request, message));
    const { id, explain } = rpc;
    const send: Send<Response> = ({ node }, attempt, done) =>
      void node.connection
        .send(method, bodies, attempt)
        .then((result) => done(explain && result instanceof Failure ? explain(result) : result));
    const commandKey = (): string => this.#key(method.path, id, Buffer.concat(bodies));
    const key = method.retry === RetryClass.READ ? undefined : commandKey;
    const isOnce = method.retry === RetryClass.ONCE;
    const response = this.#run({ policy: rpc, id, key, isOnce, send }, options);
    // The callback keeps the dispatcher reachable, and thus connected, until the call has ended.
    return response.finally(() => this);
  }

  /** Whether an earlier call of a command has left an attempt behind that can still execute. */
  isUnanswered({ path }: Endpoint<unknown>, id: string): boolean {
    return this.#retrier.isUnanswered(this.#key(path, id, new Uint8Array()));
  }

  #run<T>(request: Request<T>, options?: CallOptions): Promise<T> {
    return this.#retrier.run(request, options, this.lifecycle.isClosing && this !== this.admitted);
  }

  #key(kind: string, id: string | undefined, body: Uint8Array): string {
    return this.hash(id === undefined ? body : kind + id.toLowerCase().replaceAll("-", ""));
  }
}

/** Waits for the first view of the cluster. Closes the topology if there is none in time. */
async function discover(topology: Topology, timeoutMs: number): Promise<void> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    // One view is enough to start, so a silent node does not delay the first call.
    const error = await new Promise<AnyError | undefined>((resolve, reject) => {
      topology.refresh(() => resolve(undefined)).then(resolve, reject);
    });
    if (error === undefined) return;
    if (error.kind === "invalid" || performance.now() + BACKOFF_CAP_MS >= deadline) {
      topology.close();
      throw error;
    }
    await sleep(BACKOFF_CAP_MS);
  }
}

function assemble(settings: Settings, topology: Topology, hash: Hash): Parts {
  const router = new Router(topology);
  const retrier = new Retrier(topology, router, settings);
  const settlements = new Settlements();
  const lifecycle = new Lifecycle(
    settings.closeTimeoutMs,
    () => settlements.close(settings.deadlineMs),
    () => retrier.drain().then(() => topology.close()),
  );
  const ring = new Ring(hash, topology.shardCount);
  const guarded = new GuardedHolds();
  return { settings, topology, router, hash, ring, retrier, settlements, guarded, lifecycle };
}
