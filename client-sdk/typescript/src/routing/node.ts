// The client's connections to one node.

import type { Settings } from "../options.js";
import { Connection } from "../transport/connection.js";
import type { Dialer } from "../transport/dialer.js";
import { Pipeline } from "../transport/pipeline.js";
import { Breaker } from "./breaker.js";

/** The pipeline has a connection of its own, so that a large read cannot delay holds. */
export class Node {
  readonly breaker = new Breaker();
  readonly connection: Connection;
  readonly pipeline: Pipeline;

  constructor(
    readonly address: string,
    dialer: Dialer,
    settings: Settings,
  ) {
    const connection = (): Connection => new Connection(address, dialer, settings.connectTimeoutMs);
    this.connection = connection();
    this.pipeline = new Pipeline(connection(), this.breaker, settings);
  }

  close(): void {
    this.pipeline.close();
    this.connection.close();
  }
}
