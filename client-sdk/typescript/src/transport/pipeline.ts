// Multiplexes the commands for one node over a `Pipeline` stream.

import { BinaryWriter, WireType } from "@bufbuild/protobuf/wire";
import type { ClientDuplexStream, StatusObject } from "@grpc/grpc-js";

import type { WireReply } from "../commands/build.js";
import type { PipelineResponse } from "../generated/seatgrid/v1/inventory.js";
import type { Attempt } from "./attempt.js";
import type { Channel } from "./channel.js";
import type { Connection } from "./connection.js";
import { Failure, problemOf } from "./failure.js";
import { asBuffer, methods } from "./methods.js";

/** Size at which a new message starts. Several must fit in the HTTP/2 window. */
const MAX_MESSAGE_BYTES = 256 << 10;

/**
 * An open stream keeps the process alive, so it is closed after this long without commands. The
 * connection stays, and a new stream on it costs no round trip.
 */
const IDLE_MS = 100;

/** Field numbers of `PipelineRequest` and `PipelineCommand`. */
const FIELD = { commands: 1, tag: 1, timeoutMs: 16, resent: 17, traceparent: 18 };

interface Submission {
  /** A `PipelineCommand` with only its `command` set. */
  readonly body: Uint8Array;
  readonly attempt: Attempt;
  readonly done: (result: WireReply | Failure) => void;
}

/**
 * V8 can keep the removed entries of a map until a full garbage collection. Keeping their calls as
 * well would double the CPU time of a command, so `submission` is cleared when the attempt ends. An
 * object literal would defeat that: V8 would allocate it and its submission in the old generation.
 */
class Entry {
  /** Both are set when the command is written. */
  stream: Stream | undefined;
  tag = 0;

  constructor(public submission: Submission | undefined) {}
}

interface Stream {
  readonly call: ClientDuplexStream<Uint8Array, PipelineResponse>;
  readonly channel: Channel;
  /** The cluster that its metadata names. */
  readonly cluster: Buffer | undefined;
  readonly inFlight: Map<number, Entry>;
}

export class Pipeline {
  /** Commands that wait for the next write or for room in the window, oldest first. */
  readonly #queued = new Set<Entry>();
  /** Takes new commands. An earlier stream stays open until its commands have ended. */
  #stream: Stream | undefined;
  /** The commands in flight on all streams. */
  #inFlight = 0;
  #lastTag = 0;
  #lastWriteAt = 0;
  #opening = false;
  #flushScheduled = false;
  #idleCheck: NodeJS.Timeout | undefined;

  constructor(
    readonly connection: Connection,
    private readonly window: number,
  ) {}

  /** Makes one attempt. Commands submitted in one turn of the event loop share a message. */
  submit(body: Uint8Array, attempt: Attempt, done: Submission["done"]): void {
    const entry = new Entry({ body, attempt, done });
    attempt.connection = this.connection;
    attempt.isBehindWindow = this.#inFlight + this.#queued.size >= this.window;
    attempt.onCancel = () => {
      this.#remove(entry);
      this.#scheduleFlush();
    };
    this.#queued.add(entry);
    this.#scheduleFlush();
  }

  /** Commands in flight fail when their streams report the cancellation. */
  close(): void {
    this.#detach();
    this.connection.close();
    this.#fail(this.#queued, Failure.notSent("the connection was closed"));
  }

  #scheduleFlush(): void {
    if (this.#flushScheduled || this.#queued.size === 0) return;
    this.#flushScheduled = true;
    setImmediate(() => {
      this.#flushScheduled = false;
      if (this.#queued.size === 0 || this.#inFlight >= this.window) return;
      if (this.#stream !== undefined && this.#isOutdated(this.#stream)) this.#detach();
      if (this.#stream === undefined) void this.#open();
      else this.#flush(this.#stream);
    });
  }

  #isOutdated({ channel, cluster }: Stream): boolean {
    return channel.isSuspect || channel.isRetired || cluster !== this.connection.dialer.cluster;
  }

  async #open(): Promise<void> {
    if (this.#opening) return;
    this.#opening = true;
    const channel = await this.connection.ready();
    this.#opening = false;
    if (this.#queued.size === 0) return;
    if (channel instanceof Failure) return this.#fail(this.#queued, channel);
    if (!channel.isUsable) return this.#fail(this.#queued, Failure.notSent("connection lost"));
    this.#stream = this.#start(channel);
    this.#idleCheck = setInterval(() => this.#detachIfIdle(), IDLE_MS / 2);
    this.#flush(this.#stream);
  }

  #start(channel: Channel): Stream {
    const { path, decode } = methods.pipeline;
    const { dialer } = this.connection;
    const metadata = dialer.metadata({});
    const call = channel.client.makeBidiStreamRequest(path, asBuffer, decode, metadata);
    const stream: Stream = { call, channel, cluster: dialer.cluster, inFlight: new Map() };
    channel.retain(call);
    let accepted = false;
    call.on("metadata", () => (accepted = true));
    call.on("data", (response: PipelineResponse) => this.#deliver(stream, response));
    call.on("drain", () => this.#scheduleFlush());
    // Every error is followed by a status.
    call.on("error", () => undefined);
    call.on("status", (status: StatusObject) => {
      channel.release(call);
      // A node that rejects the stream has read none of its commands.
      const rejection = accepted ? undefined : problemOf(status);
      const reason = `connection lost: ${status.details || "the stream ended"}`;
      const failure = rejection ? Failure.fromProblem(rejection) : Failure.lost(reason);
      if (stream === this.#stream) {
        this.#detach();
        this.#fail(this.#queued, rejection ? failure : Failure.notSent(reason));
      }
      this.#fail(stream.inFlight.values(), failure);
      this.#scheduleFlush();
    });
    return stream;
  }

  #flush(stream: Stream): void {
    const now = (this.#lastWriteAt = performance.now());
    while (!stream.call.writableNeedDrain) {
      const message = this.#nextMessage(stream, now);
      if (message === undefined) return;
      stream.call.write(message);
    }
  }

  /** Moves queued commands into the window, and encodes them as a `PipelineRequest`. */
  #nextMessage(stream: Stream, now: number): Uint8Array | undefined {
    let writer: BinaryWriter | undefined;
    let bytes = 0;
    for (const entry of this.#queued) {
      const submission = entry.submission!;
      // Its call is about to time out, and the outcome is known as long as nothing is sent.
      if (now >= submission.attempt.deadline) continue;
      bytes += submission.body.length;
      if (this.#inFlight >= this.window) break;
      if (writer !== undefined && bytes > MAX_MESSAGE_BYTES) break;
      entry.stream = stream;
      entry.tag = this.#lastTag = (this.#lastTag % 2 ** 30) + 1;
      submission.attempt.markSent(stream.channel, now);
      this.#queued.delete(entry);
      stream.inFlight.set(entry.tag, entry);
      this.#inFlight++;
      writeCommand((writer ??= new BinaryWriter()), entry.tag, submission, now);
    }
    return writer?.finish();
  }

  #deliver(stream: Stream, { replies }: PipelineResponse): void {
    stream.channel.recordReply();
    for (const { tag, reply } of replies) {
      const entry = stream.inFlight.get(tag);
      if (entry === undefined) continue;
      if (reply === undefined) this.#finish(entry, Failure.lost("the reply has an unknown type"));
      else if (reply.$case === "problem") this.#finish(entry, Failure.fromProblem(reply.value));
      else this.#finish(entry, reply);
    }
    this.#scheduleFlush();
  }

  #detachIfIdle(): void {
    if (this.#stream?.inFlight.size !== 0 || this.#queued.size > 0) return;
    const usedAt = Math.max(this.#lastWriteAt, this.#stream.channel.lastReplyAt);
    if (performance.now() - usedAt >= IDLE_MS) this.#detach();
  }

  /** Stops writing to the current stream. */
  #detach(): void {
    clearInterval(this.#idleCheck);
    const stream = this.#stream;
    this.#stream = undefined;
    if (stream?.inFlight.size === 0) stream.call.cancel();
  }

  /** Works on a copy, because a call can submit its next attempt at once. */
  #fail(entries: Iterable<Entry>, failure: Failure): void {
    for (const entry of [...entries]) this.#finish(entry, failure);
  }

  #finish(entry: Entry, result: WireReply | Failure): void {
    const { submission } = entry;
    this.#remove(entry);
    submission?.done(result);
  }

  #remove(entry: Entry): void {
    const { stream } = entry;
    entry.submission = undefined;
    if (stream === undefined) {
      this.#queued.delete(entry);
    } else if (stream.inFlight.delete(entry.tag)) {
      this.#inFlight--;
      if (stream !== this.#stream && stream.inFlight.size === 0) stream.call.cancel();
    }
  }
}

/** Wraps the body, which is encoded once per call, in the fields that differ between attempts. */
function writeCommand(
  writer: BinaryWriter,
  tag: number,
  submission: Submission,
  now: number,
): void {
  const { body, attempt } = submission;
  const { resent, traceparent } = attempt.headers;
  writer.tag(FIELD.commands, WireType.LengthDelimited).fork();
  writer.tag(FIELD.tag, WireType.Varint).uint32(tag).raw(body);
  writer.tag(FIELD.timeoutMs, WireType.Varint).uint32(Math.ceil(attempt.deadline - now));
  if (resent) writer.tag(FIELD.resent, WireType.Varint).bool(true);
  if (traceparent !== undefined) {
    writer.tag(FIELD.traceparent, WireType.LengthDelimited).string(traceparent);
  }
  writer.join();
}
