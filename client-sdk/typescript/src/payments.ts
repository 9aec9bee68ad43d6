// The payments that a client has begun for its guarded holds.

import type { WireCommand } from "./commands/build.js";
import type { HoldRef } from "./commands/types.js";
import { formatId, parseId } from "./ids.js";

/** Shared by all guards that one client has for a hold. */
export interface GuardedHold {
  readonly key: string;
  guards: number;
  /** The client's calls of `beginPayment` and `confirm` that have run or may still run. */
  payments: number;
}

const NONE: readonly GuardedHold[] = [];

export class GuardedHolds {
  readonly #holds = new Map<string, GuardedHold>();

  add({ tripId, holdId }: HoldRef): GuardedHold {
    const key = keyOf(tripId, parseId("holdId", holdId));
    const hold = this.#holds.get(key) ?? { key, guards: 0, payments: 0 };
    hold.guards++;
    this.#holds.set(key, hold);
    return hold;
  }

  remove(hold: GuardedHold): void {
    hold.guards--;
    if (hold.guards === 0) this.#holds.delete(hold.key);
  }

  /** The guarded holds whose payment a command begins or completes. */
  paidBy(command: WireCommand): readonly GuardedHold[] {
    if (this.#holds.size === 0) return NONE;
    if (command.$case === "batch") {
      return command.value.commands.flatMap((part) => this.paidBy(part.command!));
    }
    if (command.$case !== "beginPayment" && command.$case !== "confirm") return NONE;
    const hold = this.#holds.get(keyOf(command.value.tripId, command.value.holdId));
    return hold === undefined ? NONE : [hold];
  }
}

function keyOf(tripId: string, holdId: Uint8Array): string {
  return formatId(holdId) + tripId;
}
