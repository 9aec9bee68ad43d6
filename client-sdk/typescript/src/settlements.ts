// Finds out the result of guarded holds whose outcome is unknown, and releases the granted ones.

import { scoped, sleep } from "./abort.js";
import { builders, type Command, type WireCommand } from "./commands/build.js";
import type { Held } from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { isRetryable, RefusedError } from "./errors.js";
import { formatId, newId } from "./ids.js";
import { BACKOFF_CAP_MS } from "./retry/backoff.js";

/** A node keeps the result of a command for this long. */
const GIVE_UP_MS = 600_000;

/** The time between calls. It outlasts a topology poll, so that an idle process can exit. */
const PAUSE_MS = 2_000;

/** The reason for stopping when the application has sent the hold's id itself. */
const TAKEN_OVER = Symbol("taken over");

export class Settlements {
  /** By hold id. */
  readonly #running = new Map<string, { stop: AbortController; done: Promise<void> }>();
  readonly #closing = new AbortController();

  start(dispatcher: Dispatcher, hold: Command<Held>): void {
    const holdId = hold.id!;
    const stop = new AbortController();
    const done = this.#settle(dispatcher, hold, stop.signal)
      .catch((error: unknown) => {
        if (error instanceof RefusedError || stop.signal.reason === TAKEN_OVER) return;
        dispatcher.settings.onBackgroundError(error);
      })
      .finally(() => this.#running.delete(holdId));
    this.#running.set(holdId, { stop, done });
  }

  /** Leaves a hold to the application once that uses its id. `signal` is that of the call. */
  notice(command: WireCommand, signal: AbortSignal | undefined): void {
    if (this.#running.size === 0 || command.$case === "release") return;
    if (command.$case === "batch") {
      for (const part of command.value.commands) this.notice(part.command!, signal);
    } else if ("holdId" in command.value) {
      const stop = this.#running.get(formatId(command.value.holdId))?.stop;
      if (stop?.signal !== signal) stop?.abort(TAKEN_OVER);
    }
  }

  /** Waits for at most `timeoutMs`, and then gives up. */
  async close(timeoutMs: number): Promise<void> {
    if (this.#running.size === 0) return;
    this.#closing.abort();
    const running = [...this.#running.values()];
    const all = Promise.allSettled(running.map(({ done }) => done));
    await scoped([], (signal) => Promise.race([all, sleep(timeoutMs, signal)]));
    for (const { stop } of running) stop.abort();
    await all;
  }

  async #settle(dispatcher: Dispatcher, hold: Command<Held>, signal: AbortSignal): Promise<void> {
    const giveUpAt = performance.now() + GIVE_UP_MS;
    for (;;) {
      try {
        // Another process may have got the id from the error, and begun to pay. That can also
        // happen between two rounds, so each one starts from the hold's present state.
        const held = await dispatcher.execute(hold, { signal });
        if (held.state !== "HELD") return;
        await dispatcher.execute(builders.release(held, newId), { signal });
        return;
      } catch (error) {
        if (!isRetryable(error) || performance.now() >= giveUpAt) throw error;
        await this.#pause(signal);
        if (signal.aborted) throw error;
      }
    }
  }

  #pause(stopped: AbortSignal): Promise<void> {
    const closing = this.#closing.signal;
    if (closing.aborted) return sleep(BACKOFF_CAP_MS, stopped);
    return scoped([stopped, closing], (signal) => sleep(PAUSE_MS, signal, { ref: false }));
  }
}
