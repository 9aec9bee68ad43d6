// A guard that releases a hold unless it is confirmed.

import { unlessAborted } from "./abort.js";
import { builders } from "./commands/build.js";
import type * as api from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { hasCode, isRetryable, UnknownOutcomeError } from "./errors.js";
import { newId } from "./ids.js";
import { inRange, MAX_TIMEOUT_MS, type CallOptions } from "./options.js";

export interface GuardOptions {
  /** Extends the hold to this TTL at once and after every third of it, until the guard ends. */
  autoExtendMs?: number;
}

type Fields<Request> = Omit<Request, keyof api.HoldRef>;

/**
 * Releases its hold when it is disposed, unless `confirm` or `detach` was called. If that release
 * fails, the hold expires normally.
 */
export class HoldGuard implements AsyncDisposable {
  readonly #dispatcher: Dispatcher;
  readonly #held: api.Held;
  #armed = true;
  #extending = true;
  #timer: NodeJS.Timeout | undefined;

  /** @internal */
  constructor(dispatcher: Dispatcher, held: api.Held, options: GuardOptions) {
    this.#dispatcher = dispatcher;
    this.#held = { ...held };
    const ttlMs = autoExtendMs(options);
    if (ttlMs !== undefined) void this.#keepExtended(ttlMs);
  }

  /** The guarded hold, with its latest expiry. */
  get held(): Readonly<api.Held> {
    return this.#held;
  }

  /**
   * Turns the hold into a booking. After a failure the hold is not released, because it may have
   * been confirmed. Call this again to find out.
   */
  async confirm(
    request: Fields<api.ConfirmRequest> = {},
    options?: CallOptions,
  ): Promise<api.Confirmed> {
    const confirm = builders.confirm({ ...this.#held, ...request }, newId);
    this.detach();
    return this.#dispatcher.execute(confirm, options);
  }

  /** Keeps the hold from expiring until the payment window ends. Call it before charging. */
  async beginPayment(
    request: Fields<api.BeginPaymentRequest> = {},
    options?: CallOptions,
  ): Promise<api.PaymentBegun> {
    const payment = builders.beginPayment({ ...this.#held, ...request }, newId);
    return this.#dispatcher.execute(payment, options);
  }

  /** Extends the hold to `ttlMs` from now. */
  async extend(ttlMs: number, options?: CallOptions): Promise<api.Extended> {
    const extend = builders.extend({ ...this.#held, ttlMs }, newId);
    const extended = await this.#dispatcher.execute(extend, options);
    this.#held.expiresAtMs = extended.expiresAtMs;
    return extended;
  }

  /** Releases the hold now. Unlike disposal, this reports a failure. */
  async release(options?: CallOptions): Promise<api.HoldResult> {
    this.#stopExtending();
    const released = await this.#dispatcher.execute(builders.release(this.#held, newId), options);
    this.#armed = false;
    return released;
  }

  /** Ends the guard without releasing the hold. */
  detach(): api.Held {
    this.#stopExtending();
    this.#armed = false;
    return this.#held;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    if (!this.#armed) return;
    this.#armed = false;
    await this.release().catch(this.#dispatcher.settings.onBackgroundError);
  }

  async #keepExtended(ttlMs: number): Promise<void> {
    try {
      await this.extend(ttlMs);
    } catch (error) {
      // An extension that is overtaken by the guard's own confirm or release fails harmlessly.
      if (this.#extending) this.#dispatcher.settings.onBackgroundError(error);
      if (!isRetryable(error) && !hasCode(error, "TRIP_FROZEN")) return;
    }
    if (!this.#extending) return;
    this.#timer = setTimeout(() => void this.#keepExtended(ttlMs), ttlMs / 3).unref();
  }

  #stopExtending(): void {
    this.#extending = false;
    clearTimeout(this.#timer);
  }
}

export async function holdGuarded(
  dispatcher: Dispatcher,
  request: api.HoldRequest,
  { signal, ...options }: GuardOptions & CallOptions,
): Promise<HoldGuard> {
  signal?.throwIfAborted();
  autoExtendMs(options);
  const command = builders.hold(request, newId);
  // The call outlives an abort, because a release that overtook its hold would do nothing.
  const holding = dispatcher.execute(command, options);
  const held = await unlessAborted(holding, signal);
  if (held !== undefined) return new HoldGuard(dispatcher, held, options);
  const cleanup = holding
    .then((late) => new HoldGuard(dispatcher, late, {})[Symbol.asyncDispose]())
    .catch((error: unknown) => {
      if (error instanceof UnknownOutcomeError) dispatcher.settings.onBackgroundError(error);
    });
  void cleanup.finally(dispatcher.register({ close: () => cleanup }));
  throw signal?.reason;
}

function autoExtendMs({ autoExtendMs: ms }: GuardOptions): number | undefined {
  return ms === undefined ? undefined : inRange("autoExtendMs", ms, MAX_TIMEOUT_MS);
}
