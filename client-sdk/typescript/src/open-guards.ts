// The guards that a closing client waits for.

import { AsyncLocalStorage } from "node:async_hooks";

import { sleep } from "./abort.js";

/** The guards whose scope the running code is in. */
const enclosing = new AsyncLocalStorage<readonly GuardScope[]>();

/** The time from a guard's hold to its end, in which the guard counts as begun work. */
export class GuardScope {
  #isOpen = true;

  constructor(private readonly onEnd: () => void) {}

  get isOpen(): boolean {
    return this.#isOpen;
  }

  /** Puts the rest of the running function into this scope, and all that it starts. */
  enter(): void {
    const outer = enclosing.getStore() ?? [];
    enclosing.enterWith([...outer.filter((scope) => scope.isOpen), this]);
  }

  end(): void {
    this.#isOpen = false;
    this.onEnd();
  }
}

export class OpenGuards {
  readonly #awaited = new Set<GuardScope>();
  /** Set while `close` waits. */
  #allEnded: AbortController | undefined;

  open(): GuardScope {
    const scope: GuardScope = new GuardScope(() => this.#stopAwaiting(scope));
    this.#awaited.add(scope);
    return scope;
  }

  /** A guard cannot end while code in its scope waits for `close`. */
  ignoreEnclosing(): void {
    for (const scope of enclosing.getStore() ?? []) this.#stopAwaiting(scope);
  }

  async wait(timeoutMs: number): Promise<void> {
    if (this.#awaited.size === 0) return;
    this.#allEnded = new AbortController();
    await sleep(timeoutMs, this.#allEnded.signal);
  }

  #stopAwaiting(scope: GuardScope): void {
    this.#awaited.delete(scope);
    if (this.#awaited.size === 0) this.#allEnded?.abort();
  }
}
