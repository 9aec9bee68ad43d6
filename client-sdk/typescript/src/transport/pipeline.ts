// Multiplexes the commands for one node over a `Pipeline` stream.

import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { Client, ClientDuplexStream, StatusObject } from "@grpc/grpc-js";

import { onAbort } from "../abort.js";
import type { WireReply } from "../commands/build.js";
import type { PipelineResponse } from "../generated/seatgrid/v1/inventory.js";
import type { CallOptions, Settings } from "../options.js";
import type { Breaker } from "../routing/breaker.js";
import { isReady, type Connection } from "./connection.js";
import { Failure, problemOf } from "./failure.js";
import { asBuffer, methods } from "./methods.js";

/** Size at which a new message starts. Several must fit in the HTTP/2 window. */
const MAX_MESSAGE_BYTES = 256 << 10;

/** Interval between checks for timeouts. One timer for all commands is cheaper than one each. */
const SWEEP_MS = 10;

/**
 * An open stream keeps the process alive, so it is closed after this long without commands. The
 * connection stays, and a new stream on it costs no round trip.
 */
const IDLE_MS = 100;

/** Field numbers of `PipelineRequest` and `PipelineCommand`. */
const FIELD = { commands: 1, tag: 1, timeoutMs: 16, resent: 17, traceparent: 18 };

interface Entry {
  /** A `PipelineCommand` with only its `command` set. */
  readonly body: Uint8Array;
  readonly resent: boolean;
  readonly traceparent: string | undefined;
  /** The call's deadline. It becomes the attempt's when the command is written. */
  deadline: number;
  readonly queuedAt: number;
  /** 0 until the command is written. */
  tag: number;
  readonly resolve: (result: WireReply | Failure) => void;
  unsubscribe: (() => void) | undefined;
}

type Stream = ClientDuplexStream<Uint8Array, PipelineResponse>;

export class Pipeline {
  /** Commands that wait for the next write or for room in the window, oldest first. */
  #queued = new Set<Entry>();
  #inFlight = new Map<number, Entry>();
  #lastTag = 0;
  #lastReplyAt = 0;
  #stream: Stream | undefined;
  #opening = false;
  #flushScheduled = false;
  #sweeper: NodeJS.Timeout | undefined;

  constructor(
    private readonly connection: Connection,
    private readonly breaker: Breaker,
    private readonly settings: Settings,
  ) {}

  /** Makes one attempt. Commands submitted in one turn of the event loop share a message. */
  submit(
    body: Uint8Array,
    resent: boolean,
    deadline: number,
    options: CallOptions | undefined,
  ): Promise<WireReply | Failure> {
    return new Promise((resolve) => {
      const entry: Entry = {
        body,
        resent,
        traceparent: options?.traceparent,
        deadline,
        queuedAt: performance.now(),
        tag: 0,
        resolve,
        unsubscribe: undefined,
      };
      this.#queued.add(entry);
      if (options?.signal !== undefined) {
        entry.unsubscribe = onAbort(options.signal, () => this.#drop(entry, "aborted"));
      }
      // Sweeping after I/O lets replies that arrived while the event loop was blocked count.
      this.#sweeper ??= setInterval(() => setImmediate(() => this.#sweep()), SWEEP_MS);
      this.#scheduleFlush();
    });
  }

  close(): void {
    this.#fail(Failure.lost("the connection was closed"));
    this.#stop();
    this.connection.close();
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#queued.size === 0) return;
    this.#flushScheduled = true;
    setImmediate(() => {
      this.#flushScheduled = false;
      if (this.#stream === undefined) void this.#open();
      else this.#flush(this.#stream);
    });
  }

  async #open(): Promise<void> {
    if (this.#opening || this.#queued.size === 0) return;
    this.#opening = true;
    const client = await this.connection.ready();
    this.#opening = false;
    if (this.#queued.size === 0) return;
    if (client instanceof Failure || !isReady(client)) {
      this.breaker.failure();
      this.#fail(client instanceof Failure ? client : Failure.notSent("connection lost"));
      return;
    }
    this.#stream = this.#start(client);
    this.#flush(this.#stream);
  }

  #start(client: Client): Stream {
    const { path, decode } = methods.pipeline;
    const metadata = this.connection.dialer.metadata();
    const stream = client.makeBidiStreamRequest(path, asBuffer, decode, metadata);
    let accepted = false;
    stream.on("metadata", () => (accepted = true));
    stream.on("data", (response: PipelineResponse) => this.#deliver(response));
    stream.on("drain", () => this.#scheduleFlush());
    // Every error is followed by a status.
    stream.on("error", () => undefined);
    stream.on("status", (status: StatusObject) => {
      if (stream !== this.#stream) return;
      this.#stream = undefined;
      // A node that rejects the stream has read none of its commands.
      const rejection = accepted ? undefined : problemOf(status);
      if (rejection === undefined) this.breaker.failure();
      else this.breaker.success();
      const lost = Failure.lost(`connection lost: ${status.details || "the stream ended"}`);
      this.#fail(rejection === undefined ? lost : Failure.fromProblem(rejection));
    });
    return stream;
  }

  #flush(stream: Stream): void {
    const now = performance.now();
    while (!stream.writableNeedDrain) {
      const message = this.#nextMessage(now);
      if (message === undefined) return;
      stream.write(message);
    }
  }

  /** Moves queued commands into the window, and encodes them as a `PipelineRequest`. */
  #nextMessage(now: number): Uint8Array | undefined {
    let writer: BinaryWriter | undefined;
    let bytes = 0;
    for (const entry of this.#queued) {
      bytes += entry.body.length;
      if (this.#inFlight.size >= this.settings.window) break;
      if (writer !== undefined && bytes > MAX_MESSAGE_BYTES) break;
      if (now >= entry.deadline) {
        this.#drop(entry, "request timed out");
        continue;
      }
      entry.tag = this.#lastTag = (this.#lastTag % 2 ** 30) + 1;
      entry.deadline = Math.min(entry.deadline, now + this.settings.attemptTimeoutMs);
      this.#queued.delete(entry);
      this.#inFlight.set(entry.tag, entry);
      writeCommand((writer ??= new BinaryWriter()), entry, Math.ceil(entry.deadline - now));
    }
    return writer?.finish();
  }

  #deliver({ replies }: PipelineResponse): void {
    this.breaker.success();
    this.#lastReplyAt = performance.now();
    for (const { tag, reply } of replies) {
      const entry = this.#inFlight.get(tag);
      if (entry === undefined) continue;
      if (reply === undefined) this.#finish(entry, Failure.lost("the reply has an unknown type"));
      else if (reply.$case === "problem") this.#finish(entry, Failure.fromProblem(reply.value));
      else this.#finish(entry, reply);
    }
    this.#scheduleFlush();
  }

  #sweep(): void {
    const now = performance.now();
    const inFlight = this.#inFlight.size;
    for (const entry of this.#inFlight.values()) {
      if (now >= entry.deadline) this.#drop(entry, "request timed out");
    }
    if (this.#inFlight.size < inFlight) this.breaker.failure();
    // A command keeps its place in the queue as long as the node answers others.
    const stalledBefore = now - this.settings.attemptTimeoutMs;
    for (const entry of this.#queued) {
      if (now >= entry.deadline || Math.max(entry.queuedAt, this.#lastReplyAt) <= stalledBefore) {
        this.#drop(entry, "request timed out");
      }
    }
    const isEmpty = this.#inFlight.size === 0 && this.#queued.size === 0;
    if (isEmpty && now - this.#lastReplyAt >= IDLE_MS) this.#stop();
    else this.#scheduleFlush();
  }

  #stop(): void {
    clearInterval(this.#sweeper);
    this.#sweeper = undefined;
    const stream = this.#stream;
    this.#stream = undefined;
    stream?.cancel();
  }

  /** Ends every attempt. Queued commands did not execute, whatever happened to the others. */
  #fail(failure: Failure): void {
    const unsent = failure.mayHaveExecuted ? Failure.notSent(failure.message) : failure;
    for (const entry of this.#inFlight.values()) this.#finish(entry, failure);
    for (const entry of this.#queued) this.#finish(entry, unsent);
  }

  #drop(entry: Entry, reason: string): void {
    const isSent = entry.tag !== 0;
    this.#finish(
      entry,
      isSent ? Failure.lost(reason) : Failure.notSent(`${reason} before it was sent`),
    );
  }

  #finish(entry: Entry, result: WireReply | Failure): void {
    if (entry.tag === 0) this.#queued.delete(entry);
    else this.#inFlight.delete(entry.tag);
    entry.unsubscribe?.();
    entry.resolve(result);
  }
}

/** Wraps the body, which is encoded once per call, in the fields that differ between attempts. */
function writeCommand(writer: BinaryWriter, entry: Entry, timeoutMs: number): void {
  writer.tag(FIELD.commands, WireType.LengthDelimited).fork();
  writer.tag(FIELD.tag, WireType.Varint).uint32(entry.tag).raw(entry.body);
  writer.tag(FIELD.timeoutMs, WireType.Varint).uint32(timeoutMs);
  if (entry.resent) writer.tag(FIELD.resent, WireType.Varint).bool(true);
  if (entry.traceparent !== undefined) {
    writer.tag(FIELD.traceparent, WireType.LengthDelimited).string(entry.traceparent);
  }
  writer.join();
}
