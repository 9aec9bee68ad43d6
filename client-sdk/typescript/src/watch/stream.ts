// One `Watch` RPC to one node.

import type { Metadata, ServiceError } from "@grpc/grpc-js";

import { onAbort, unlessAborted } from "../abort.js";
import type { WatchResponse } from "../generated/seatgrid/v1/changes.js";
import type { Route } from "../routing/router.js";
import type { Channel } from "../transport/channel.js";
import { Failure } from "../transport/failure.js";
import { asBuffer, methods } from "../transport/methods.js";
import type { Liveness } from "./liveness.js";

export type WireEvent = NonNullable<WatchResponse["event"]>;

export class WatchStream {
  /** Set once the request is written. */
  channel: Channel | undefined;
  /** Undefined if the node or the client ended the stream in an orderly way. */
  failure: Failure | undefined;
  #marks = 0;
  readonly #end = new AbortController();

  constructor(
    private readonly route: Route,
    private readonly liveness: Liveness,
    /** Returns whether to read on. */
    private readonly checkHeaders: (headers: Metadata) => boolean,
  ) {}

  get ended(): AbortSignal {
    return this.#end.signal;
  }

  /** Whether the node had nothing left to send at some time. The first mark precedes all events. */
  get hasCaughtUp(): boolean {
    return this.#marks > 1;
  }

  /** Frees the stream, also while its reader is suspended. */
  end(failure?: Failure): void {
    if (this.ended.aborted) return;
    this.failure = failure;
    this.liveness.stop();
    this.#end.abort();
  }

  async *events(request: Uint8Array): AsyncGenerator<WireEvent, void> {
    try {
      for await (const { event, progress } of (await this.#open(request)) ?? []) {
        if (this.ended.aborted) return;
        if (progress) this.#marks++;
        if (event !== undefined || this.hasCaughtUp) this.liveness.resetLimit();
        this.liveness.suspend();
        if (event !== undefined) yield event;
        if (this.ended.aborted) return;
        this.liveness.expect();
      }
    } catch (error) {
      if (!(error instanceof Error && "metadata" in error)) throw error;
      this.end(Failure.fromStatus(error as ServiceError));
    } finally {
      this.end();
      this.liveness.interrupt();
    }
  }

  async #open(request: Uint8Array): Promise<AsyncIterable<WatchResponse> | void> {
    if (this.ended.aborted) return;
    const { node, forward } = this.route;
    this.liveness.start(() => {
      if (this.channel !== undefined) this.channel.isSuspect = true;
      this.end(Failure.notSent(`${node.address} is silent`));
    });
    const channel = await unlessAborted(node.connection.ready(), this.ended);
    if (channel instanceof Failure) return this.end(channel);
    if (!channel?.isUsable || this.ended.aborted) return;
    this.channel = channel;
    const { path, decode } = methods.watch;
    const metadata = node.connection.dialer.metadata({ forward });
    const call = channel.client.makeServerStreamRequest(path, asBuffer, decode, request, metadata);
    channel.retain(call);
    onAbort(this.ended, () => call.cancel());
    call.on("metadata", (headers: Metadata) => {
      if (this.ended.aborted) return;
      node.breaker.success();
      this.liveness.expect();
      if (!this.checkHeaders(headers)) this.end();
    });
    call.on("status", () => channel.release(call));
    // A cancellation emits an error after the reader has stopped listening.
    call.on("error", () => undefined);
    return call as AsyncIterable<WatchResponse>;
  }
}
