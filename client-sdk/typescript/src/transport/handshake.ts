// Channel credentials whose connection attempt can be abandoned.

import { once } from "node:events";
import { connect as connectTcp, isIP, type Socket } from "node:net";
import { connect as connectTls, type SecureContext } from "node:tls";

import { CallCredentials, ChannelCredentials, type experimental } from "@grpc/grpc-js";

import { onAbort } from "../abort.js";

/**
 * grpc-js cannot cancel a TCP connect or TLS handshake. With its own credentials, each attempt to
 * reach a silent node would leak a socket that keeps the process alive.
 */
export class Handshake extends ChannelCredentials {
  readonly #host: string;
  readonly #port: number;

  constructor(
    address: string,
    /** Undefined for plaintext. */
    private readonly secureContext: SecureContext | undefined,
    /** Destroys the sockets. */
    private readonly abandoned: AbortSignal,
  ) {
    super();
    this.#host = address.replace(/^\[|\]?:\d+$/g, "");
    this.#port = Number(address.slice(address.lastIndexOf(":") + 1));
  }

  _isSecure(): boolean {
    return this.secureContext !== undefined;
  }

  _equals(other: ChannelCredentials): boolean {
    return other === this;
  }

  _createSecureConnector(): experimental.SecureConnector {
    return {
      waitForReady: () => this.#probe(),
      connect: async (socket) => ({ socket: await this.#secure(socket), secure: this._isSecure() }),
      getCallCredentials: () => CallCredentials.createEmpty(),
      destroy: () => undefined,
    };
  }

  /** Lets grpc-js connect only to a host that has just accepted a connection. */
  async #probe(): Promise<void> {
    const socket = connectTcp({ host: this.#host, port: this.#port });
    try {
      await once(socket, "connect", { signal: this.abandoned });
    } catch (error) {
      // The error for a name with several addresses has no message of its own.
      throw error instanceof AggregateError ? (error.errors[0] as Error) : error;
    } finally {
      socket.destroy();
    }
  }

  async #secure(tcp: Socket): Promise<Socket> {
    const { secureContext, abandoned } = this;
    const host = this.#host;
    const socket =
      secureContext === undefined
        ? tcp
        : connectTls({
            socket: tcp,
            host,
            servername: isIP(host) ? undefined : host,
            secureContext,
            rejectUnauthorized: true,
            ALPNProtocols: ["h2"],
          });
    // An error can follow the handshake before grpc-js listens. It then sees the closed socket.
    socket.on("error", () => undefined);
    onAbort(abandoned, () => socket.destroy());
    if (socket !== tcp) await once(socket, "secureConnect", { signal: abandoned });
    return socket;
  }
}
