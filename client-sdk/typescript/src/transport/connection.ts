// A connection to a node that is opened on demand, and replaced when it is broken or silent.

import { status, type ServiceError } from "@grpc/grpc-js";

import { onAbort, scoped, sleep } from "../abort.js";
import { Attempt } from "./attempt.js";
import { Channel, isReady } from "./channel.js";
import type { Dialer } from "./dialer.js";
import { Failure } from "./failure.js";
import { asBuffer, type Endpoint } from "./methods.js";

const HEALTH_CHECK = "/grpc.health.v1.Health/Check";

/** The settings of a call that is not retried. */
export interface SingleCall {
  timeoutMs: number;
  signal?: AbortSignal;
  forward?: boolean;
  /** A topology request neither replaces a silent connection nor counts as a reply on it. */
  isTopology?: boolean;
}

/**
 * Requests are written only to an established connection, so that a failure to connect is known to
 * have had no effect. A broken channel is replaced, because grpc-js has no connect timeout and its
 * own reconnects back off for up to two minutes.
 */
export class Connection {
  /** The number of channels that have been replaced. */
  generation = 0;
  /** While this is set, it is the result of every request but those for the topology. */
  refusal: Failure | undefined;
  #current: Channel | undefined;
  /** The current channel, and the retired ones that still have calls. */
  readonly #channels = new Set<Channel>();
  #connecting: Promise<Channel | Failure> | undefined;
  /** Set while connecting. */
  #handshake: AbortController | undefined;
  #closed = false;

  constructor(
    readonly address: string,
    readonly dialer: Dialer,
    private readonly connectTimeoutMs: number,
  ) {}

  get lastReplyAt(): number {
    return this.#current?.lastReplyAt ?? 0;
  }

  /** Makes the next attempt open a new channel, unless this one has had a reply since `time`. */
  requireReplySince(time: number): void {
    if (this.#current && this.#current.lastReplyAt < time) this.#current.isSuspect = true;
  }

  /** Makes the next request open a new channel. */
  retire(): void {
    this.#current?.retire();
  }

  /** Another call can retire the channel before the caller runs, so check `isUsable`. */
  async ready(isTopology = false): Promise<Channel | Failure> {
    if (isTopology) return this.#channel(true);
    const channel = this.refusal ?? (await this.#channel(false));
    // The refusal can have been set while the channel was connecting.
    return this.refusal ?? channel;
  }

  #channel(acceptsSuspect: boolean): Promise<Channel | Failure> {
    if (this.#closed) return Promise.resolve(Failure.notSent("the connection is closed"));
    if (this.#connecting !== undefined) return this.#connecting;
    const current = this.#current;
    if (current !== undefined) {
      if (current.isUsable && (acceptsSuspect || !current.isSuspect)) {
        return Promise.resolve(current);
      }
      current.retire();
      this.#current = undefined;
      this.generation++;
    }
    this.#connecting = this.#connect().finally(() => (this.#connecting = undefined));
    return this.#connecting;
  }

  /** Connects with a health check. Unlike the channel's state, its error names the cause. */
  async #connect(): Promise<Channel | Failure> {
    const handshake = (this.#handshake = new AbortController());
    const client = this.dialer.dial(this.address, handshake.signal);
    const deadline = Date.now() + this.connectTimeoutMs;
    const error = await new Promise<ServiceError | null>((resolve) => {
      const request = new Uint8Array();
      const call = client.makeUnaryRequest(
        HEALTH_CHECK,
        asBuffer,
        asBuffer,
        request,
        { deadline },
        (error) => {
          unsubscribe();
          resolve(error);
        },
      );
      const unsubscribe = onAbort(handshake.signal, () => call.cancel());
    });
    this.#handshake = undefined;
    if (isReady(client) && !handshake.signal.aborted) {
      this.#current = new Channel(client, handshake, (closed) => this.#channels.delete(closed));
      this.#channels.add(this.#current);
      return this.#current;
    }
    client.close();
    handshake.abort();
    return Failure.notSent(`cannot connect to ${this.address}: ${cause(error)}`);
  }

  /** Sends an attempt that has one response. `requests` has several for a client stream. */
  async send<Response>(
    method: Endpoint<Response>,
    requests: Uint8Array[],
    attempt: Attempt,
    isTopology = false,
  ): Promise<Response | Failure> {
    attempt.connection = this;
    const channel = await this.ready(isTopology);
    if (channel instanceof Failure) return channel;
    if (!attempt.isOpen || !channel.isUsable) {
      return Failure.notSent(`the connection to ${this.address} was closed`);
    }
    attempt.markSent(channel, performance.now());
    return new Promise((resolve) => {
      const call = channel.client.makeClientStreamRequest(
        method.path,
        asBuffer,
        method.decode,
        this.dialer.metadata(attempt.headers),
        { deadline: Date.now() + Math.ceil(attempt.deadline - attempt.startedAt) },
        (error, response) => {
          const failure = error ? Failure.fromStatus(error) : undefined;
          if (!isTopology && (failure?.isReply ?? true)) channel.recordReply();
          channel.release(call);
          resolve(failure ?? (response as Response));
        },
      );
      channel.retain(call);
      attempt.onCancel = () => call.cancel();
      for (const request of requests) call.write(request);
      call.end();
    });
  }

  /** Makes a call that is not retried. If it times out, the channel is replaced. */
  async call<Response>(
    method: Endpoint<Response>,
    requests: Uint8Array[],
    { timeoutMs, signal, forward, isTopology }: SingleCall,
  ): Promise<Response | Failure> {
    const now = performance.now();
    const attempt = new Attempt({ forward }, now + timeoutMs, now);
    const expire = async (scope: AbortSignal): Promise<Failure> => {
      await sleep(timeoutMs, scope);
      return attempt.isSent
        ? Failure.lost("request timed out")
        : Failure.notSent(`no connection to ${this.address} in time`);
    };
    const result = await scoped([signal], (scope) =>
      Promise.race([this.send(method, requests, attempt, isTopology), expire(scope)]),
    );
    if (result instanceof Failure && !result.isReply) {
      attempt.cancel();
      if (!signal?.aborted) attempt.channel?.retire();
    }
    return result;
  }

  close(): void {
    this.#closed = true;
    this.#handshake?.abort();
    for (const channel of this.#channels) channel.close();
  }
}

function cause(error: ServiceError | null): string {
  if (error === null) return "the connection was closed";
  if (error.code === status.DEADLINE_EXCEEDED) return "timed out";
  const inner = /Last error: (?:Error: )?(.*?)(?:\. Resolution note|$)/s.exec(error.details);
  return (inner?.[1] ?? error.details).trim();
}
