// Tracks the work that a client has begun, and ends it in order when the client closes.

import { closedError } from "./errors.js";
import { OpenGuards, type GuardScope } from "./open-guards.js";

/** Background work that must end before the connections close. */
export interface Resource {
  close(): Promise<void>;
}

export class Lifecycle {
  readonly #resources = new Set<Resource>();
  readonly #operations = new Set<Promise<unknown>>();
  readonly #guards = new OpenGuards();
  #isClosing = false;
  #closed: Promise<void> | undefined;

  constructor(
    /** The longest wait for open guards. */
    private readonly closeTimeoutMs: number,
    /** Runs when the operations have finished. */
    private readonly finishBackgroundWork: () => Promise<void>,
    /** Runs last. */
    private readonly disconnect: () => Promise<void>,
  ) {}

  get isClosing(): boolean {
    return this.#isClosing;
  }

  checkOpen(): void {
    if (this.#isClosing) throw closedError();
  }

  /** Makes `close` close the resource first. Returns a function that undoes this. */
  register(resource: Resource): () => void {
    this.checkOpen();
    this.#resources.add(resource);
    return () => this.#resources.delete(resource);
  }

  /** Makes `close` wait for an operation, which may consist of several calls. */
  track<T>(operation: Promise<T>): Promise<T> {
    const forget = (): boolean => this.#operations.delete(operation);
    this.#operations.add(operation);
    operation.then(forget, forget);
    return operation;
  }

  /** Makes `close` wait until the scope ends. Returns undefined if it is too late for that. */
  openGuard(): GuardScope | undefined {
    return this.#isClosing ? undefined : this.#guards.open();
  }

  close(): Promise<void> {
    this.#isClosing = true;
    this.#guards.ignoreEnclosing();
    return (this.#closed ??= this.#close());
  }

  async #close(): Promise<void> {
    const resources = Promise.allSettled([...this.#resources].map((resource) => resource.close()));
    await this.#guards.wait(this.closeTimeoutMs);
    while (this.#operations.size > 0) await Promise.allSettled(this.#operations);
    await Promise.all([resources, this.finishBackgroundWork()]);
    await this.disconnect();
  }
}
