// Refuses nodes of a release that would ignore fields of this client's requests.

import { InvalidRequestError } from "../errors.js";
import type { GetTopologyResponse } from "../generated/seatgrid/v1/cluster.js";
import type { Connection, SingleCall } from "../transport/connection.js";
import { Failure } from "../transport/failure.js";
import { methods } from "../transport/methods.js";

const OLDEST_RELEASE = "0.5.0";

/** Asks a node for its view of the cluster. Returns an error if its release is too old. */
export async function supportedView(
  connection: Connection,
  timeoutMs: number,
): Promise<GetTopologyResponse | Failure | InvalidRequestError> {
  const call: SingleCall = { timeoutMs, isTopology: true };
  const view = await connection.call(methods.getTopology, [new Uint8Array()], call);
  if (view instanceof Failure || view.clusterUid !== "") return view;
  // A supported node lacks the uid only while it starts. It then still knows `Enquire`, which came
  // with the same release. Its status would say more, but booking credentials cannot read that.
  const reply = await connection.call(methods.enquire, [new Uint8Array()], call);
  if (!(reply instanceof Failure)) return view;
  if (!reply.isUnimplemented) return reply.isReply ? view : reply;
  const problem = `the node at ${connection.address} is too old for this client`;
  const message = `${problem}; upgrade it to Seatgrid ${OLDEST_RELEASE} or later`;
  return new InvalidRequestError("INVALID_ARGUMENT", message, "endpoints");
}
