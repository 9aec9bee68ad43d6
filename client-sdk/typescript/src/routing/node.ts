// The client's connections to one address, and what it knows about that address.

import type { Settings } from "../options.js";
import { Connection } from "../transport/connection.js";
import type { Dialer } from "../transport/dialer.js";
import { Failure } from "../transport/failure.js";
import { Pipeline } from "../transport/pipeline.js";
import { Window } from "../transport/window.js";
import { Breaker } from "./breaker.js";

export type NodeSettings = Pick<Settings, "connectTimeoutMs" | "window">;

type Membership = "unknown" | "member" | "outdated" | "foreign";

/** The pipeline has a connection of its own, so that a large read cannot delay holds. */
export class Node {
  readonly breaker = new Breaker();
  readonly connection: Connection;
  readonly pipeline: Pipeline;
  /** Sends the commands that the node is to forward. */
  readonly forwarder: Window;
  /** Whether several nodes advertise this address. */
  isShared = false;
  /** Until this time, a leader hint has shown that the address leads to several nodes. */
  balancedUntil = 0;
  /**
   * A configured endpoint is unknown until it answers or is advertised. An outdated node last
   * answered from before a restore, and a foreign one for another cluster or with a release that
   * is too old.
   */
  #membership: Membership = "unknown";

  constructor(
    readonly address: string,
    dialer: Dialer,
    { connectTimeoutMs, window }: NodeSettings,
  ) {
    this.connection = new Connection(address, dialer, connectTimeoutMs);
    this.forwarder = new Window(this.connection, window);
    this.pipeline = new Pipeline(new Connection(address, dialer, connectTimeoutMs), window);
  }

  get membership(): Membership {
    return this.#membership;
  }

  /** For a foreign node: a message that names its address and why it is excluded. */
  get mismatch(): string | undefined {
    return this.connection.refusal?.message;
  }

  /** Records that the address belongs to the client's cluster. */
  admit(membership: "member" | "outdated"): void {
    this.#membership = membership;
    for (const connection of this.#connections) connection.refusal = undefined;
  }

  /** Sends nothing but topology requests to the address, until it is admitted again. */
  exclude(mismatch: string): void {
    for (const connection of this.#connections) {
      connection.refusal = Failure.notSent(mismatch);
      // By the time that it is admitted, only a new connection may lead to the right node.
      if (this.#membership !== "foreign") connection.retire();
    }
    this.#membership = "foreign";
  }

  get #connections(): Connection[] {
    return [this.connection, this.pipeline.connection];
  }

  close(): void {
    this.pipeline.close();
    this.connection.close();
  }
}
