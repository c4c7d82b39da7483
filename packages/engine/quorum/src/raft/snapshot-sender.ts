// Reads snapshot pieces for replicas that need them. Each receiver has one snapshot with a consistent store
// iterator. The last piece is kept in case it is lost and requested again.

import { Mutex } from '@tidemark/async';
import type { Clock, KeyValueIterator, Offset, Timer } from '@tidemark/core';
import { isCausedByFullDisk } from '@tidemark/log';
import {
  replicaName,
  type ReplicaKey,
  type SnapshotId,
  type SnapshotChunk,
  type SnapshotRead,
  type VoterSet,
} from '@tidemark/raft';
import { encodeSnapshotChunk } from './metadata-store.ts';
import type { MetadataState } from './metadata-state.ts';

interface Sending {
  readonly snapshot: SnapshotId;
  readonly voters: VoterSet;
  readonly iterator: KeyValueIterator;
  /** The last piece that was read. */
  chunk: SnapshotChunk | undefined;
  lastUsedMs: number;
}

/** A snapshot without requests for this long is closed, in ms. The receiver must then start over. */
const IDLE_MS = 60_000;

export interface SnapshotSenderOptions {
  readonly state: Pick<MetadataState, 'openSnapshot'>;
  readonly votersAsOf: (offset: Offset) => VoterSet;
  readonly clock: Clock;
  readonly onFatal: (cause: unknown) => void;
}

export class SnapshotSender {
  readonly #options: SnapshotSenderOptions;
  readonly #sending = new Map<string, Sending>();
  /**
   * Serializes reads: an iterator supports one operation at a time, and a receiver may request again before
   * its previous read has finished.
   */
  readonly #mutex = new Mutex();
  /** Set while a snapshot is open. An open iterator prevents the store from freeing overwritten data. */
  #idleTimer: Timer | undefined;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
  }

  /**
   * Resolves with undefined if the snapshot or piece is no longer available. The receiver must then start
   * over.
   */
  read(read: SnapshotRead): Promise<SnapshotChunk | undefined> {
    return this.#mutex.run(() => this.#read(read, this.#options.clock.monotonicMs()));
  }

  /** Closes all snapshots. Called when this node stops leading or leaves the quorum. */
  stop(): Promise<void> {
    return this.#mutex.run(async () => {
      this.#idleTimer?.cancel();
      this.#idleTimer = undefined;
      const all = [...this.#sending.values()];
      this.#sending.clear();
      for (const { iterator } of all) await iterator.close();
    });
  }

  async #read(read: SnapshotRead, nowMs: number): Promise<SnapshotChunk | undefined> {
    const name = replicaName(read.to);
    const known = this.#sending.get(name);
    const isKnown =
      read.snapshot !== undefined &&
      known?.snapshot.endOffset === read.snapshot.endOffset &&
      known.snapshot.term === read.snapshot.term;
    if (!isKnown && read.position > 0) return undefined;
    const sending = isKnown ? known : await this.#begin(read.to, nowMs);
    sending.lastUsedMs = nowMs;
    const { chunk } = sending;
    if (chunk?.position === read.position) return chunk;
    const expected = chunk === undefined ? 0 : chunk.position + chunk.bytes.length;
    if (read.position !== expected || chunk?.isLast === true) return undefined;
    return this.#next(sending, read).catch((cause: unknown) => this.#abandon(read.to, cause));
  }

  async #begin(to: ReplicaKey, nowMs: number): Promise<Sending> {
    const name = replicaName(to);
    await this.#sending.get(name)?.iterator.close();
    const { position, entries: iterator } = await this.#options.state.openSnapshot();
    const { endOffset, term } = position;
    const sending: Sending = {
      snapshot: { endOffset, term },
      voters: this.#options.votersAsOf(endOffset),
      iterator,
      chunk: undefined,
      lastUsedMs: nowMs,
    };
    this.#sending.set(name, sending);
    this.#checkIdle();
    return sending;
  }

  async #next(sending: Sending, { position, maxBytes }: SnapshotRead): Promise<SnapshotChunk> {
    const entries = await sending.iterator.next(maxBytes);
    const { snapshot, voters } = sending;
    const isLast = entries.length === 0;
    sending.chunk = { snapshot, voters, position, bytes: encodeSnapshotChunk(entries), isLast };
    if (isLast) await sending.iterator.close();
    return sending.chunk;
  }

  /**
   * Drops the snapshot for `to` after a full-disk error, so that the transfer starts over. A store write that
   * fails for lack of space invalidates the open iterators. Rethrows any other error.
   */
  async #abandon(to: ReplicaKey, cause: unknown): Promise<undefined> {
    if (!isCausedByFullDisk(cause)) throw cause;
    const name = replicaName(to);
    await this.#sending.get(name)?.iterator.close();
    this.#sending.delete(name);
    return undefined;
  }

  #checkIdle(): void {
    const { clock, onFatal } = this.#options;
    this.#idleTimer ??= clock.setTimer(IDLE_MS, () => {
      this.#idleTimer = undefined;
      this.#mutex.run(() => this.#forgetIdle(clock.monotonicMs())).catch(onFatal);
    });
  }

  async #forgetIdle(nowMs: number): Promise<void> {
    if (this.#sending.size > 0) this.#checkIdle();
    for (const [name, { iterator, lastUsedMs }] of this.#sending) {
      if (nowMs - lastUsedMs < IDLE_MS) continue;
      this.#sending.delete(name);
      await iterator.close();
    }
  }
}
