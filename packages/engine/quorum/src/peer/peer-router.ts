// Splits one Network into channels by the first byte of each payload, so that Raft messages, requests and
// responses share connections. Contract: empty payloads and payloads for channels without a receiver are
// dropped and counted. Everything else behaves like the Network.

import {
  invariant,
  type Network,
  type NetworkLane,
  type NetworkMessage,
  type NodeId,
  unpoolBytes,
} from '@tidemark/core';

/** Channel numbers. Nodes drop messages of unknown channels, so never reuse a number. 6 is retired. */
export const peerChannels = {
  raft: 1,
  request: 2,
  response: 3,
  quorumBootstrap: 4,
  replica: 5,
  roundTrip: 7,
  nodeClaims: 9,
  /** Requests and responses with `NODE_COMMANDS`, such as heartbeats. */
  nodeCommand: 10,
  nodeCommandResponse: 11,
  clock: 20,
  recoveredRaft: 40,
} as const;

/** Larger requests and responses have their own lane, so that small ones do not queue behind them. */
const MAX_SMALL_CALL_BYTES = 16 * 1024;

/** The lane of the small messages of each channel with requests or responses. */
const CALL_LANES: ReadonlyMap<number, NetworkLane> = new Map([
  [peerChannels.request, 'calls'],
  [peerChannels.response, 'calls'],
  [peerChannels.nodeCommand, 'control'],
  [peerChannels.nodeCommandResponse, 'control'],
]);

export interface PeerChannel {
  /** Node id of the sender. */
  readonly self: NodeId;
  /** Like `Network.send`. Copies the payload once to prepend the channel byte. */
  send(to: NodeId, payload: Uint8Array): boolean;
  /**
   * Like `Network.send`, without the copy. The caller leaves the first byte of `message` free for the channel
   * number. The payload follows. A request or response must not be changed afterwards.
   */
  sendPrefixed(to: NodeId, message: Uint8Array): boolean;
  /** Like `Network.sendBulk`. The caller leaves the first byte free, as for `sendPrefixed`. */
  sendBulk(to: NodeId, parts: readonly Uint8Array[]): boolean;
  /**
   * Sets the only receiver of this channel. Payloads are views of the Network's messages without the channel
   * byte. Payloads of the `replica` channel are in pooled buffers, which may be reused after the callback
   * returns. Payloads of all other channels stay valid.
   */
  onMessage(receiver: (message: NetworkMessage) => void): void;
  /** Like `Network.onArriving`, for the messages of this channel. */
  onArriving(listener: (from: NodeId) => void): void;
}

export class PeerRouter {
  readonly #network: Network;
  readonly #channels = new Map<number, Channel>();
  #arrivalListener: ((from: NodeId) => void) | undefined;
  #routedListener: (() => void) | undefined;
  #dropped = 0;

  /** Registers itself as the network's receiver. The caller closes the network. */
  constructor(network: Network) {
    this.#network = network;
    network.onMessage((message) => this.#route(message));
    network.onArriving?.((from, kind) => {
      this.#channels.get(kind)?.arrivalListener?.(from);
      this.#arrivalListener?.(from);
    });
  }

  get self(): NodeId {
    return this.#network.self;
  }

  /** Number of dropped messages without a receiver. */
  get dropped(): number {
    return this.#dropped;
  }

  /** Returns the channel with this number (0 to 255), always the same object. */
  channel(kind: number): PeerChannel {
    invariant(Number.isInteger(kind) && kind >= 0 && kind <= 255, 'a channel is a byte', { kind });
    let channel = this.#channels.get(kind);
    if (channel === undefined) {
      channel = new Channel(kind, this.#network);
      this.#channels.set(kind, channel);
    }
    return channel;
  }

  /** Like `Network.onArriving`, for the messages of all channels. */
  onArriving(listener: (from: NodeId) => void): void {
    this.#arrivalListener = listener;
  }

  /** Sets the only listener that is called after each message, whatever its channel. */
  onRouted(listener: () => void): void {
    this.#routedListener = listener;
  }

  #route({ from, payload }: NetworkMessage): void {
    const receiver = payload.length === 0 ? undefined : this.#channels.get(payload[0]!)?.receiver;
    if (payload[0] !== peerChannels.replica) unpoolBytes(payload);
    if (receiver === undefined) this.#dropped += 1;
    else receiver({ from, payload: payload.subarray(1) });
    this.#routedListener?.();
  }
}

class Channel implements PeerChannel {
  receiver: ((message: NetworkMessage) => void) | undefined;
  arrivalListener: ((from: NodeId) => void) | undefined;
  readonly #kind: number;
  readonly #network: Network;

  constructor(kind: number, network: Network) {
    this.#kind = kind;
    this.#network = network;
  }

  get self(): NodeId {
    return this.#network.self;
  }

  send(to: NodeId, payload: Uint8Array): boolean {
    const message = new Uint8Array(1 + payload.length);
    message.set(payload, 1);
    return this.sendPrefixed(to, message);
  }

  sendPrefixed(to: NodeId, message: Uint8Array): boolean {
    this.#prefix(message);
    const lane = CALL_LANES.get(this.#kind);
    if (lane !== undefined && message.length > MAX_SMALL_CALL_BYTES)
      return this.#network.sendBulk(to, [message], 'large-calls');
    return lane === 'calls' ? this.#network.sendBulk(to, [message], lane) : this.#network.send(to, message);
  }

  sendBulk(to: NodeId, parts: readonly Uint8Array[]): boolean {
    this.#prefix(parts[0]!);
    return this.#network.sendBulk(to, parts);
  }

  #prefix(message: Uint8Array): void {
    invariant(message.length > 0, 'a prefixed message has room for its channel');
    message[0] = this.#kind;
  }

  onMessage(receiver: (message: NetworkMessage) => void): void {
    this.receiver = receiver;
  }

  onArriving(listener: (from: NodeId) => void): void {
    this.arrivalListener = listener;
  }
}
