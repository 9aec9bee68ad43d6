// A guard that releases a hold unless it is confirmed.

import { unlessAborted } from "./abort.js";
import { checkArguments } from "./arguments/schemas.js";
import { builders, type Command } from "./commands/build.js";
import type * as api from "./commands/types.js";
import type { Dispatcher } from "./dispatcher.js";
import { hasCode, isRetryable, RefusedError, UnknownOutcomeError } from "./errors.js";
import { newId } from "./ids.js";
import { AllPlaces, type HoldPlaces } from "./model/places.js";
import type { GuardScope } from "./open-guards.js";
import { inRange, MAX_TIMEOUT_MS, type CallOptions } from "./options.js";
import type { GuardedHold } from "./payments.js";
import { getHold } from "./queries.js";

export interface GuardOptions {
  /** Extends the hold to this TTL at once and after every third of it, until the guard ends. */
  autoExtendMs?: number;
}

type Fields<Request> = Omit<Request, keyof api.HoldRef>;

/**
 * Releases its hold when it is disposed, unless `confirm` or `detach` was called. If that release
 * fails, the hold expires normally.
 *
 * Once a payment has begun, only `release` or the payment window ends the hold, because the buyer
 * may have been charged.
 *
 * A `holdId` that you chose can be in use by a duplicate request. Such a hold is left to expire if
 * it was a replay.
 *
 * A guard is open until it is confirmed, released, detached or disposed. A client that closes
 * waits for it, up to `closeTimeoutMs`, and still accepts its calls.
 */
export class HoldGuard implements AsyncDisposable {
  readonly #dispatcher: Dispatcher;
  readonly #held: api.Held;
  readonly #isShared: boolean;
  /** Undefined if the client was closing when the guard was created. */
  readonly #scope: GuardScope | undefined;
  /** Whether the guard was returned by an `await`, so that its user has an async context. */
  readonly #wasAwaited: boolean;
  /** The log position of the latest result, since replies arrive in any order. */
  #position = 0n;
  /** Undefined once the guard will not release the hold. */
  #armed: GuardedHold | undefined;
  #extending = true;
  #timer: NodeJS.Timeout | undefined;

  /** @internal `scope` is the one that was opened for the hold's request, if any. */
  constructor(dispatcher: Dispatcher, held: api.Held, options: GuardOptions, scope?: GuardScope) {
    this.#dispatcher = dispatcher;
    this.#held = { ...held };
    this.#isShared = !AllPlaces.hasPrivateId(held);
    this.#setPlaces(held.places);
    const ttlMs = autoExtendMs(options);
    if (!(this.#isShared && held.replayed)) this.#armed = dispatcher.guarded.add(held);
    this.#scope = scope ?? dispatcher.lifecycle.openGuard();
    this.#wasAwaited = scope !== undefined;
    if (ttlMs !== undefined) void this.#keepExtended(ttlMs);
  }

  /** The guarded hold, with the places, state, fence and expiry of the latest reply. */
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
    const confirm = this.#build("confirm", request, options);
    this.#disarm();
    const confirmed = await this.#execute(confirm, options);
    this.#scope?.end();
    return confirmed;
  }

  /** Keeps the hold from expiring until the payment window ends. Call it before charging. */
  async beginPayment(
    request: Fields<api.BeginPaymentRequest> = {},
    options?: CallOptions,
  ): Promise<api.PaymentBegun> {
    return this.#execute(this.#build("beginPayment", request, options), options);
  }

  /** Exchanges seats. The guard continues with the new seats and their fencing token. */
  async swap(request: Fields<api.SwapRequest>, options?: CallOptions): Promise<api.Swapped> {
    return this.#execute(this.#build("swap", request, options), options);
  }

  /** Extends the hold to `ttlMs` from now. */
  async extend(ttlMs: number, options?: CallOptions): Promise<api.Extended> {
    const extended = await this.#execute(this.#build("extend", { ttlMs }, options), options);
    this.#held.expiresAtMs = extended.expiresAtMs;
    return extended;
  }

  /** Releases the hold now, also during payment. Unlike disposal, this reports a failure. */
  async release(options?: CallOptions): Promise<api.HoldResult> {
    const release = this.#build("release", {}, options);
    this.#stopExtending();
    const released = await this.#execute(release, options);
    this.detach();
    return released;
  }

  /** Ends the guard without releasing the hold. */
  detach(): api.Held {
    this.#disarm();
    this.#scope?.end();
    return this.#held;
  }

  /**
   * A getter, because `await using` reads it at the declaration. That is the only sign of where the
   * guard's scope begins, which `close` has to know so that it does not wait for its own caller.
   */
  get [Symbol.asyncDispose](): () => Promise<void> {
    if (this.#wasAwaited) this.#scope?.enter();
    return () => this.#dispose();
  }

  async #dispose(): Promise<void> {
    const { lifecycle, settings } = this.#dispatcher;
    const armed = this.#armed;
    // The release takes over the record of payments, which it needs until it is sent.
    this.#armed = undefined;
    const releasing = armed && lifecycle.track(this.#releaseUnlessPaid(armed));
    this.detach();
    await releasing?.catch(settings.onBackgroundError);
  }

  #disarm(): void {
    this.#stopExtending();
    if (this.#armed !== undefined) this.#dispatcher.guarded.remove(this.#armed);
    this.#armed = undefined;
  }

  async #releaseUnlessPaid(hold: GuardedHold): Promise<void> {
    const { admitted, guarded } = this.#dispatcher;
    try {
      if (hold.payments > 0) return;
      // Another process may have begun the payment, and this client may begin one meanwhile.
      const { state } = await getHold(admitted, this.#held);
      if (state === "PAYING" || state === "CONFIRMED" || hold.payments > 0) return;
    } finally {
      guarded.remove(hold);
    }
    await this.#execute(this.#build("release", {}, undefined), undefined, admitted);
  }

  #build<Type extends keyof api.Commands>(
    type: Type,
    fields: Fields<api.Commands[Type]["request"]>,
    options: CallOptions | undefined,
  ): Command<api.Commands[Type]["result"]> {
    checkArguments(this.#dispatcher.settings, type, fields, options);
    return builders[type]({ ...this.#held, ...fields }, newId);
  }

  /** Executes a command, and updates `held` from its reply. */
  async #execute<Result extends api.HoldResult & { fence?: bigint }>(
    command: Command<Result>,
    options: CallOptions | undefined,
    dispatcher = this.#scope?.isOpen ? this.#dispatcher.admitted : this.#dispatcher,
  ): Promise<Result> {
    const result = await dispatcher.execute(command, options).catch((error: unknown) => {
      if (error instanceof RefusedError) this.#setPlaces(error.places);
      throw error;
    });
    // A repeated confirm must have the same body, so only a swap changes the fence.
    if (command.wire.$case === "swap") this.#held.fence = result.fence!;
    if (result.position.index >= this.#position) {
      this.#position = result.position.index;
      this.#held.state = result.state;
      this.#setPlaces(result.places);
    }
    return result;
  }

  #setPlaces(places: HoldPlaces | undefined): void {
    if (places === undefined) return;
    this.#held.places = places;
    const seats = new Set(this.#held.seats);
    // Unchanged seats keep the order of the request.
    const isSame =
      seats.size === places.seats.length && places.seats.every((seat) => seats.has(seat));
    if (!isSame) this.#setSeats(places.seats.slice());
  }

  #setSeats(seats: string[]): void {
    const { holdId, allPlaces } = this.#held;
    this.#held.seats = seats;
    this.#held.allPlaces = new AllPlaces(holdId, seats, allPlaces?.quantity, !this.#isShared);
  }

  async #keepExtended(ttlMs: number): Promise<void> {
    try {
      await this.extend(ttlMs);
    } catch (error) {
      // An extension that is overtaken by the guard's own confirm or release fails harmlessly.
      if (this.#extending) this.#dispatcher.settings.onBackgroundError(error);
      const isPaused = hasCode(error, "TRIP_FROZEN") || hasCode(error, "CLUSTER_CLOSED");
      if (!isRetryable(error) && !isPaused) return;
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
  { signal, ...options }: GuardOptions & CallOptions = {},
): Promise<HoldGuard> {
  signal?.throwIfAborted();
  autoExtendMs(options);
  const command = builders.hold(request, newId);
  const { lifecycle, settlements, settings, admitted } = dispatcher;
  const isOwnId = !request.holdId;
  // An early attempt can be answered with a replay, which looks like a duplicate request's hold.
  if (!isOwnId) command.timeoutMs = settings.attemptTimeoutMs;
  const scope = lifecycle.openGuard();
  // The call outlives an abort, because a release that overtook its hold would do nothing.
  const holding = dispatcher.execute(command, options).catch((error: unknown) => {
    if (isOwnId && error instanceof UnknownOutcomeError) settlements.start(admitted, command);
    scope?.end();
    throw error;
  });
  const held = await unlessAborted(lifecycle.track(holding), signal);
  if (held !== undefined) return new HoldGuard(dispatcher, held, options, scope);
  const cleanup = holding
    .then((late) => new HoldGuard(dispatcher, late, {})[Symbol.asyncDispose]())
    .catch((error: unknown) => {
      if (!isOwnId && error instanceof UnknownOutcomeError) settings.onBackgroundError(error);
    });
  void lifecycle.track(cleanup);
  scope?.end();
  throw signal?.reason;
}

function autoExtendMs({ autoExtendMs: ms }: GuardOptions): number | undefined {
  return ms === undefined ? undefined : inRange("autoExtendMs", ms, MAX_TIMEOUT_MS);
}
