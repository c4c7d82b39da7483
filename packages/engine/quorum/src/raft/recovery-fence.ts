// Keeps the Raft messages of a recovered quorum apart from those of the quorum that it replaced, whose voters
// may return at any time.
//
// A recovered quorum uses its own channel, and each message names its latest recovery. Messages of another
// quorum never reach Raft. The receiver responds with its history instead. A node that learns of a later
// recovery joins the new quorum if that has all of its metadata. Otherwise it stops for good, because
// following it could delete topics and records that only this node has.

import { FieldReader, FieldWriter, MalformedRecord, uuid } from '@tidemark/codec';
import {
  TidemarkError,
  type Clock,
  type NetworkMessage,
  type NodeId,
  type Term,
  type Timer,
} from '@tidemark/core';
import type { LogPosition } from '@tidemark/raft';
import { peerChannels, type PeerChannel, type PeerRouter } from '../peer/peer-router.ts';
import type { MetadataStore } from './metadata-store.ts';
import {
  recoveryCoversLog,
  recoveriesCodec,
  supersedesQuorum,
  type RecoveryHistory,
} from './recovery-history.ts';

/** The operations that `RecoveryFence` needs from the local Raft replica. */
export interface FencedReplica {
  readonly logEnd: LogPosition;
  abandonLogBefore(term: Term): void;
  fail(cause: unknown): void;
}

export interface RecoveryFenceOptions {
  readonly router: PeerRouter;
  readonly store: Pick<MetadataStore, 'saveRecoveryState'>;
  readonly recoveries: RecoveryHistory;
  /**
   * The nodes to which the recovery history is sent periodically. Otherwise an old and a recovered quorum
   * without a common node would never learn of each other.
   */
  readonly peers: readonly NodeId[];
  readonly clock: Clock;
  /** Called when this node has joined a recovered quorum. */
  readonly onJoined: (recoveries: RecoveryHistory) => void;
}

const RAFT_MESSAGE = 1;
const HISTORY = 2;
const ANNOUNCE_EVERY_MS = 5_000;
const idCodec = uuid<string>();

export const excludedError = (): TidemarkError =>
  new TidemarkError(
    'INCONSISTENT_CLUSTER_ID',
    'The quorum was recovered from a copy of the metadata that lacks changes that this node has. This node may hold topics and records that the cluster has lost, and none of them were deleted. To back them up and join the cluster, run `tidemark quorum rejoin` on this node.',
  );

export class RecoveryFence {
  readonly #options: RecoveryFenceOptions;
  readonly #plain: PeerChannel;
  readonly #recovered: PeerChannel;
  #recoveries: RecoveryHistory;
  #replica: FencedReplica | undefined;
  #receiver: (message: NetworkMessage) => void = () => undefined;
  /** No message passes while a change of the quorum is being stored, or after this node was excluded. */
  #isBlocked = false;
  #isClosed = false;
  #saving: Promise<void> = Promise.resolve();
  #timer: Timer | undefined;

  constructor(options: RecoveryFenceOptions) {
    this.#options = options;
    this.#recoveries = options.recoveries;
    this.#plain = options.router.channel(peerChannels.raft);
    this.#recovered = options.router.channel(peerChannels.recoveredRaft);
  }

  /** Starts to pass messages. */
  start(replica: FencedReplica): void {
    this.#replica = replica;
    this.#plain.onMessage((message) => this.#deliver(undefined, message));
    this.#recovered.onMessage((message) => this.#receive(message));
    const latest = this.#recoveries.at(-1);
    if (latest === undefined) return;
    replica.abandonLogBefore(latest.term);
    this.#announce();
  }

  onMessage(receiver: (message: NetworkMessage) => void): void {
    this.#receiver = receiver;
  }

  onArriving(listener: (from: NodeId) => void): void {
    for (const channel of [this.#plain, this.#recovered]) channel.onArriving(listener);
  }

  /** See `PeerChannel.sendPrefixed`. */
  sendPrefixed(to: NodeId, message: Uint8Array): boolean {
    if (this.#isBlocked) return false;
    const latest = this.#recoveries.at(-1);
    if (latest === undefined) return this.#plain.sendPrefixed(to, message);
    const writer = frame(RAFT_MESSAGE);
    idCodec.write(writer, latest.id);
    writer.bytes(message.subarray(1));
    return this.#recovered.sendPrefixed(to, writer.finish());
  }

  /** Resolves when no write is in progress. */
  close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    return this.#saving;
  }

  #receive({ from, payload }: NetworkMessage): void {
    const decoded = decodeFrame(payload);
    if (decoded === undefined) return;
    if ('id' in decoded) this.#deliver(decoded.id, { from, payload: decoded.message });
    else if (supersedesQuorum(this.#recoveries, decoded.recoveries)) this.#sendHistory(from);
    else if (supersedesQuorum(decoded.recoveries, this.#recoveries)) this.#leaveFor(decoded.recoveries);
  }

  #deliver(recoveryId: string | undefined, message: NetworkMessage): void {
    if (this.#isBlocked) return;
    if (recoveryId === this.#recoveries.at(-1)?.id) this.#receiver(message);
    else this.#sendHistory(message.from);
  }

  #leaveFor(next: RecoveryHistory): void {
    if (this.#isBlocked || this.#isClosed) return;
    this.#isBlocked = true;
    const replica = this.#replica!;
    this.#saving = this.#joinOrStop(replica, next).catch((cause: unknown) => replica.fail(cause));
  }

  async #joinOrStop(replica: FencedReplica, next: RecoveryHistory): Promise<void> {
    const { store, onJoined } = this.#options;
    if (!recoveryCoversLog(next, this.#recoveries, replica.logEnd)) {
      // Persist the exclusion, so that the old voters cannot form their quorum again after a restart.
      await store.saveRecoveryState({ recoveries: this.#recoveries, membership: 'excluded' });
      throw excludedError();
    }
    replica.abandonLogBefore(next.at(-1)!.term);
    await store.saveRecoveryState({ recoveries: next, membership: 'member' });
    this.#recoveries = next;
    this.#isBlocked = false;
    onJoined(next);
    this.#announce();
  }

  #announce(): void {
    const { peers, router, clock } = this.#options;
    this.#timer?.cancel();
    if (this.#isClosed) return;
    for (const peer of peers) if (peer !== router.self) this.#sendHistory(peer);
    this.#timer = clock.setTimer(ANNOUNCE_EVERY_MS, () => this.#announce());
  }

  #sendHistory(to: NodeId): void {
    const writer = frame(HISTORY);
    recoveriesCodec.write(writer, this.#recoveries);
    this.#recovered.sendPrefixed(to, writer.finish());
  }
}

function frame(type: number): FieldWriter {
  const writer = new FieldWriter();
  writer.byte(0);
  writer.unsigned(type);
  return writer;
}

type Frame = { readonly id: string; readonly message: Uint8Array } | { readonly recoveries: RecoveryHistory };

function decodeFrame(payload: Uint8Array): Frame | undefined {
  const reader = new FieldReader(payload);
  try {
    const type = reader.unsigned();
    if (type === RAFT_MESSAGE) return { id: idCodec.read(reader), message: reader.bytes(reader.left) };
    if (type !== HISTORY) return undefined;
    const recoveries = recoveriesCodec.read(reader);
    return reader.left > 0 ? undefined : { recoveries };
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
