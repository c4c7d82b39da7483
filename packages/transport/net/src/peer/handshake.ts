// The handshake of a connection between nodes. Both sides send one message of fixed size: first the node that
// connects, then the node that accepts. Contract: data of another protocol is detected by its first byte that
// differs, not after a timeout.

import type { NodeId } from '@tidemark/core';

/** Nodes with different versions do not exchange messages. */
export const PROTOCOL_VERSION = 1;

/**
 * The recipient of a handshake that only requests the ID of the node. The node responds and closes the
 * connection.
 */
export const ANY_NODE = -1 as NodeId;

const MAGIC = Buffer.from('tidemark');
const VERSION_AT = MAGIC.length;
const FROM_AT = VERSION_AT + 4;
const TO_AT = FROM_AT + 4;
export const HANDSHAKE_BYTES = TO_AT + 4;

export interface Handshake {
  readonly version: number;
  readonly from: NodeId;
  readonly to: NodeId;
}

export function encodeHandshake({ version, from, to }: Handshake): Buffer {
  const bytes = Buffer.alloc(HANDSHAKE_BYTES);
  MAGIC.copy(bytes);
  bytes.writeUInt32BE(version, VERSION_AT);
  bytes.writeInt32BE(from, FROM_AT);
  bytes.writeInt32BE(to, TO_AT);
  return bytes;
}

/** Collects the handshake message of the other side. */
export class HandshakeReader {
  readonly #bytes = Buffer.alloc(HANDSHAKE_BYTES);
  #length = 0;

  /** Adds received data. Returns how many bytes of it belong to the handshake. */
  add(chunk: Buffer): number {
    const taken = chunk.copy(this.#bytes, this.#length);
    this.#length += taken;
    return taken;
  }

  /** Undefined while it is incomplete. */
  get hello(): Handshake | undefined {
    if (this.#length < HANDSHAKE_BYTES) return undefined;
    return {
      version: this.#bytes.readUInt32BE(VERSION_AT),
      from: this.#bytes.readInt32BE(FROM_AT) as NodeId,
      to: this.#bytes.readInt32BE(TO_AT) as NodeId,
    };
  }

  /**
   * A description of the other side's protocol if the received bytes are not a Tidemark handshake, and
   * otherwise undefined.
   */
  get stranger(): string | undefined {
    const length = Math.min(this.#length, MAGIC.length);
    if (this.#bytes.compare(MAGIC, 0, length, 0, length) === 0) return undefined;
    return `it is not a Tidemark node, but ${protocolOf(this.#bytes)}`;
  }
}

/** Guesses the protocol from the first bytes. */
function protocolOf(bytes: Buffer): string {
  // A handshake record of TLS, or an alert.
  if ((bytes[0] === 22 || bytes[0] === 21) && bytes[1] === 3) return 'uses TLS, which PEER does not use here';
  if (/^(GET|POST|PUT|HEAD|OPTIONS|HTTP|PRI) ?/.test(bytes.toString('latin1', 0, 8))) return 'uses HTTP';
  // A SETTINGS frame, with which a server begins HTTP/2.
  if (bytes[0] === 0 && bytes[3] === 4 && bytes[5] === 0) return 'uses HTTP/2, like CLIENT listeners';
  // A Kafka request begins with its length, which is below 16 MiB, and the number of the API.
  if (bytes[0] === 0 && bytes[4] === 0) return 'uses the Kafka protocol, which needs a KAFKA listener';
  return 'uses an unknown protocol';
}

/** Returns the reason to reject the other side's handshake. `peer` is the expected sender, if it is known. */
export function validateHandshake(hello: Handshake, self: NodeId, peer?: NodeId): string | undefined {
  const { version, from, to } = hello;
  if (version !== PROTOCOL_VERSION) {
    return `it uses version ${version} of the protocol between nodes, and this node uses version ${PROTOCOL_VERSION}`;
  }
  if (peer !== undefined && from !== peer) {
    return `it is node ${from}, not node ${peer}; check controller.quorum.voters and advertised.listeners`;
  }
  if (to !== self) {
    return `it looks for node ${to}, but this is node ${self}; check controller.quorum.voters and advertised.listeners`;
  }
  return undefined;
}
