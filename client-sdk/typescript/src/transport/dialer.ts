// Creates gRPC channels and call metadata with the client's credentials.

import { X509Certificate } from "node:crypto";
import { readFileSync } from "node:fs";
import { createSecureContext, type SecureContext } from "node:tls";

import { Client, Metadata, type ChannelOptions } from "@grpc/grpc-js";

import { invalid, messageOf } from "../errors.js";
import type { ClientOptions, TlsOptions } from "../options.js";
import { Handshake } from "./handshake.js";

const CHANNEL_OPTIONS: ChannelOptions = {
  // A retry inside the library would hide that an attempt may have executed.
  "grpc.enable_retries": 0,
  "grpc.use_local_subchannel_pool": 1,
  "grpc.enable_channelz": 0,
  "grpc.enable_http_proxy": 0,
  "grpc.service_config_disable_resolution": 1,
  "grpc.keepalive_time_ms": 5_000,
  "grpc.keepalive_timeout_ms": 2_000,
  "grpc.keepalive_permit_without_calls": 1,
  // A snapshot with owners takes about 60 bytes per booking.
  "grpc.max_receive_message_length": 256 << 20,
  "grpc-node.flow_control_window": 4 << 20,
};

/** Minimum time between reads of the TLS files. */
const RELOAD_INTERVAL_MS = 1_000;

export const HISTORY_KEY = "seatgrid-history";
const WHILE_CLOSED_KEY = "seatgrid-while-closed";

export interface Headers {
  /** Lets a node pass the request on. Otherwise it names the leader in a `NOT_LEADER` reply. */
  forward?: boolean;
  /** Asks the node to store a refusal, because another attempt may still arrive. */
  resent?: boolean;
  traceparent?: string;
}

export class Dialer {
  /** `UID/ID` of the cluster that calls are meant for, once that is known. */
  cluster: Buffer | undefined;
  readonly #history: string | undefined;
  readonly #whileClosed: boolean;
  readonly #authorization: string | undefined;
  readonly #tls: { options: TlsOptions; context: SecureContext; loadedAt: number } | undefined;

  constructor({ tls, token, history, whileClosed }: ClientOptions) {
    this.#history = history?.toString();
    this.#whileClosed = Boolean(whileClosed);
    if (token !== undefined) {
      if (tls === undefined) throw invalid("token", "needs the tls option");
      if (!/^[!-~]+$/.test(token.trim())) throw invalid("token", "must be printable ASCII");
      this.#authorization = `Bearer ${token.trim()}`;
    }
    this.#tls = tls && { options: tls, context: loadContext(tls), loadedAt: performance.now() };
  }

  /** Returns `host:port`, which identifies a node whether or not it is reached with TLS. */
  address(endpoint: string): string {
    const text = endpoint.trim();
    const absolute = text.includes("://") ? text : `http://${text}`;
    const url = URL.canParse(absolute) ? new URL(absolute) : undefined;
    if (url === undefined || !["http:", "https:"].includes(url.protocol) || url.pathname !== "/") {
      throw invalid("endpoints", `has ${JSON.stringify(endpoint)}, which is not host:port`);
    }
    const isHttps = url.protocol === "https:";
    if (isHttps && this.#tls === undefined) {
      throw invalid("endpoints", `has ${JSON.stringify(endpoint)}, which needs the tls option`);
    }
    return `${url.hostname}:${url.port || (isHttps ? "443" : "80")}`;
  }

  /** Creates a channel, which connects on first use. The signal destroys its sockets. */
  dial(address: string, abandoned: AbortSignal): Client {
    const handshake = new Handshake(address, this.#context(), abandoned);
    return new Client(`dns:${address}`, handshake, CHANNEL_OPTIONS);
  }

  metadata({ forward, resent, traceparent }: Headers): Metadata {
    const metadata = new Metadata();
    if (!forward) metadata.set("seatgrid-no-forward", "1");
    metadata.set("seatgrid-exact-codes", "1");
    metadata.set("seatgrid-finality", "1");
    if (this.cluster !== undefined) metadata.set("seatgrid-cluster-bin", this.cluster);
    if (resent) metadata.set("seatgrid-resent", "1");
    if (traceparent !== undefined) metadata.set("traceparent", traceparent);
    if (this.#authorization !== undefined) metadata.set("authorization", this.#authorization);
    if (this.#history !== undefined) metadata.set(HISTORY_KEY, this.#history);
    if (this.#whileClosed) metadata.set(WHILE_CLOSED_KEY, "1");
    return metadata;
  }

  #context(): SecureContext | undefined {
    const tls = this.#tls;
    if (tls !== undefined && performance.now() - tls.loadedAt >= RELOAD_INTERVAL_MS) {
      tls.loadedAt = performance.now();
      try {
        tls.context = loadContext(tls.options);
      } catch {
        // A rotation may have replaced only one of the files so far.
      }
    }
    return tls?.context;
  }
}

function loadContext(options: TlsOptions): SecureContext {
  const read = (name: "ca" | "cert" | "key"): Buffer | undefined => {
    const [pem, file] = [options[name], options[`${name}File`]];
    if (file === undefined) return pem === undefined ? undefined : Buffer.from(pem);
    if (pem !== undefined) throw new Error(`set either ${name} or ${name}File`);
    return readFileSync(file);
  };
  try {
    const [ca, cert, key] = [read("ca"), read("cert"), read("key")];
    if ((cert === undefined) !== (key === undefined)) throw new Error("cert and key go together");
    // Node.js silently ignores a CA that it cannot parse.
    if (ca !== undefined) checkCa(ca);
    return createSecureContext({ ca, cert, key, minVersion: "TLSv1.3" });
  } catch (error) {
    throw invalid("tls", `is invalid: ${messageOf(error)}`);
  }
}

function checkCa(pem: Buffer): void {
  try {
    new X509Certificate(pem);
  } catch {
    throw new Error("the CA is not a PEM certificate");
  }
}
