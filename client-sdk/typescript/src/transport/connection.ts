// One HTTP/2 connection to a node, opened on demand.

import { connectivityState, status, type Client, type ServiceError } from "@grpc/grpc-js";

import { onAbort, unlessAborted } from "../abort.js";
import type { Dialer } from "./dialer.js";
import { Failure } from "./failure.js";
import { asBuffer, type Method } from "./methods.js";

const HEALTH_CHECK = "/grpc.health.v1.Health/Check";

export interface Attempt {
  timeoutMs: number;
  /** Whether an earlier attempt may have executed. */
  resent?: boolean;
  signal?: AbortSignal;
  traceparent?: string;
}

/**
 * Requests are written only to an established connection, so that a failure to connect is known to
 * have had no effect. A broken channel is replaced, because grpc-js has no connect timeout and its
 * own reconnects back off for up to two minutes.
 */
export class Connection {
  #client: Client | undefined;
  #connecting: Promise<Client | Failure> | undefined;
  /** Set while connecting. */
  #attempt: AbortController | undefined;
  #closed = false;

  constructor(
    readonly address: string,
    readonly dialer: Dialer,
    private readonly connectTimeoutMs: number,
  ) {}

  ready(): Promise<Client | Failure> {
    if (this.#closed) return Promise.resolve(Failure.notSent("the connection is closed"));
    if (this.#connecting !== undefined) return this.#connecting;
    if (this.#client !== undefined && isReady(this.#client)) return Promise.resolve(this.#client);
    this.#connecting = this.#connect().finally(() => (this.#connecting = undefined));
    return this.#connecting;
  }

  /** Connects with a health check. Unlike the channel's state, its error names the cause. */
  async #connect(): Promise<Client | Failure> {
    this.#client?.close();
    const attempt = (this.#attempt = new AbortController());
    const client = (this.#client = this.dialer.dial(this.address, attempt.signal));
    const deadline = Date.now() + this.connectTimeoutMs;
    const error = await new Promise<ServiceError | null>((resolve) => {
      const request = new Uint8Array();
      const call = client.makeUnaryRequest(
        HEALTH_CHECK,
        asBuffer,
        asBuffer,
        request,
        { deadline },
        resolve,
      );
      onAbort(attempt.signal, () => call.cancel());
    });
    this.#attempt = undefined;
    if (isReady(client) && !attempt.signal.aborted) return client;
    client.close();
    attempt.abort();
    return Failure.notSent(`cannot connect to ${this.address}: ${cause(error)}`);
  }

  /** Makes a call with one response. `requests` has several messages for a client stream. */
  async call<Response>(
    method: Pick<Method<unknown, Response>, "path" | "decode">,
    requests: Uint8Array[],
    { timeoutMs, resent, signal, traceparent }: Attempt,
  ): Promise<Response | Failure> {
    const deadline = Date.now() + timeoutMs;
    const client = await this.#readyWithin(timeoutMs, signal);
    if (client instanceof Failure) return client;
    return new Promise((resolve) => {
      const call = client.makeClientStreamRequest(
        method.path,
        asBuffer,
        method.decode,
        this.dialer.metadata(resent, traceparent),
        { deadline },
        (error, response) => {
          unsubscribe();
          resolve(error ? Failure.fromStatus(error) : (response as Response));
        },
      );
      const unsubscribe = onAbort(signal, () => call.cancel());
      for (const request of requests) call.write(request);
      call.end();
    });
  }

  async #readyWithin(timeoutMs: number, signal?: AbortSignal): Promise<Client | Failure> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<undefined>((resolve) => {
      timer = setTimeout(() => resolve(undefined), timeoutMs);
    });
    const client = await unlessAborted(Promise.race([this.ready(), timeout]), signal);
    clearTimeout(timer);
    if (client === undefined || this.#closed || signal?.aborted) {
      return Failure.notSent(`no connection to ${this.address} in time`);
    }
    // Another call may have replaced the channel meanwhile.
    return client instanceof Failure || isReady(client)
      ? client
      : Failure.notSent(`the connection to ${this.address} was closed`);
  }

  close(): void {
    this.#closed = true;
    this.#attempt?.abort();
    this.#client?.close();
  }
}

export function isReady(client: Client): boolean {
  return client.getChannel().getConnectivityState(false) === connectivityState.READY;
}

function cause(error: ServiceError | null): string {
  if (error === null) return "the connection was closed";
  if (error.code === status.DEADLINE_EXCEEDED) return "timed out";
  const inner = /Last error: (?:Error: )?(.*?)(?:\. Resolution note|$)/s.exec(error.details);
  return (inner?.[1] ?? error.details).trim();
}
