// Decides whether a refusal completes a command, and which error ends a call that has no reply.

import { DeadlineExceededError, UnavailableError, UnknownOutcomeError } from "../errors.js";
import type { Topology } from "../routing/topology.js";
import type { Failure } from "../transport/failure.js";

/** What is known about a command that has had a refusal. */
export interface Circumstances {
  /** False if the refusal does not answer the command itself, because that was not sent. */
  isSent: boolean;
  /** Whether another attempt has been sent and can still get a reply. */
  isOtherOpen: boolean;
  /** Whether another attempt is lost: it has ended with an unknown outcome. */
  maybeDone: boolean;
  /** Whether the call may send another attempt. */
  mayResend: boolean;
}

/** Returns the error that ends the command, or undefined if the call has to go on. */
export function refusalError(refusal: Failure, circumstances: Circumstances): Error | undefined {
  const { isSent, isOtherOpen, maybeDone, mayResend } = circumstances;
  if (isSent && refusal.isFinal) return refusal.toError();
  // The open attempt can still be granted, and its reply will tell.
  if (isOtherOpen) return undefined;
  if (!maybeDone) return refusal.toError();
  // The lost attempt can still arrive. Only a final reply to another one would rule that out.
  return mayResend ? undefined : unsettled(refusal.message);
}

export function unsettled(reason: string): UnknownOutcomeError {
  return new UnknownOutcomeError(`${reason}; an earlier attempt got no reply and can still run`);
}

/** `last` is undefined if the call spent all its time waiting for room in the window. */
export function timeoutError(
  last: Failure | undefined,
  maybeDone: boolean,
  topology: Pick<Topology, "explain">,
): Error {
  const cause = topology.explain(last?.message ?? "the window is full");
  const message = `${cause}; no time left to retry`;
  if (maybeDone) return new UnknownOutcomeError(message);
  if (last === undefined) return new DeadlineExceededError(message);
  return last.code === "OVERLOADED" ? last.toError(message) : new UnavailableError(message);
}
