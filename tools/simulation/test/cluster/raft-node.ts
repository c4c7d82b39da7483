// A minimal node around the Raft implementation: all durable state in the key-value store, an image of topics
// and values, and requests forwarded to the leader. It tests the simulated world with its checkers and
// runner, and the Raft implementation, independently of the runtime package.

import {
  DiskError,
  failure,
  type Failure,
  type KeyValueWrite,
  type NodeId,
  type Offset,
  type Term,
} from '@tidemark/core';
import {
  decodeMessage,
  decodeVoters,
  defaultRaftLimits,
  encodeMessage,
  encodeVoters,
  EMPTY_LOG_POSITION,
  Raft,
  type Entry,
  type HardState,
  type LogPosition,
  type RaftMessage,
  type Ready,
  type TermStart,
  type VoterChange,
  type VoterSet,
  type VoterUpdate,
} from '@tidemark/raft';
import {
  type ImageView,
  type NodeEnv,
  type NodeFactory,
  type PartitionMetadata,
  type SimulatedNode,
} from '@tidemark/simulation';

type Command =
  | { readonly type: 'create'; readonly name: string }
  | { readonly type: 'set'; readonly name: string; readonly value: string }
  | { readonly type: 'delete'; readonly name: string };

type Request =
  | { readonly type: 'command'; readonly command: Command }
  | { readonly type: 'read' }
  | { readonly type: 'voters'; readonly change: VoterChange | VoterUpdate }
  | { readonly type: 'transfer'; readonly to: NodeId | undefined };

interface Response {
  readonly ok: boolean;
  readonly id?: string;
  readonly offset?: number;
  readonly error?: string;
}

interface StoredTopic {
  readonly id: string;
  readonly value: string | undefined;
}

interface Snapshot {
  readonly position: LogPosition;
  readonly voters: string;
  readonly image: { readonly offset: number; readonly topics: readonly [string, StoredTopic][] };
}

const FULL_DISK_RETRY_MS = 100;
const VOTE_CHECK_MS = 200;

const text = new TextEncoder();
const untext = new TextDecoder();
const KEEP_ENTRIES = 40;
const SNAPSHOT_EVERY = 120;

class ToyImage implements ImageView {
  readonly offset: number;
  readonly topics: ReadonlyMap<string, StoredTopic>;

  constructor(offset: number, topics: ReadonlyMap<string, StoredTopic>) {
    this.offset = offset;
    this.topics = topics;
  }

  topic(name: string): StoredTopic | undefined {
    return this.topics.get(name);
  }

  topicNames(): Iterable<string> {
    return this.topics.keys();
  }

  digest(): string {
    return JSON.stringify([...this.topics].sort(([a], [b]) => (a < b ? -1 : 1)));
  }

  problems(): readonly string[] {
    return [];
  }

  apply(entry: Entry): ToyImage {
    const command = JSON.parse(untext.decode(entry.payload)) as Command;
    const topics = new Map(this.topics);
    const found = topics.get(command.name);
    // A request may be duplicated, but the topic must be created only once.
    if (command.type === 'create') {
      if (found === undefined) topics.set(command.name, { id: `${entry.baseOffset}`, value: undefined });
    } else if (command.type === 'delete') topics.delete(command.name);
    else if (found !== undefined) topics.set(command.name, { ...found, value: command.value });
    return new ToyImage(entry.endOffset - 1, topics);
  }
}

const storeKey = (prefix: string, offset = 0): Uint8Array => {
  const key = new Uint8Array(9);
  key[0] = prefix.charCodeAt(0);
  new DataView(key.buffer).setBigUint64(1, BigInt(offset));
  return key;
};
const packed = (value: unknown): Uint8Array => text.encode(JSON.stringify(value));
const unpacked = (bytes: Uint8Array): unknown => JSON.parse(untext.decode(bytes)) as unknown;
const noRecords = (): Promise<Failure> =>
  Promise.resolve(failure('UNSUPPORTED_VERSION', 'records are not supported'));
const hexOf = (bytes: Uint8Array): string => Buffer.from(bytes).toString('hex');
const bytesOf = (hex: string): Uint8Array => new Uint8Array(Buffer.from(hex, 'hex'));

interface StoredEntry extends Omit<Entry, 'payload'> {
  readonly payload: string;
}
const storedEntry = (entry: Entry): StoredEntry => ({ ...entry, payload: hexOf(entry.payload) });
const entryOf = (stored: StoredEntry): Entry => ({ ...stored, payload: bytesOf(stored.payload) });

/** Faults of this node, which the checkers must detect. */
export interface RaftNodeFaults {
  readonly votesUnsynced?: boolean;
  readonly readsUnconfirmed?: boolean;
  readonly respondsEarly?: boolean;
  /** Applies a topic that was never requested. */
  readonly ghosts?: boolean;
  readonly imagesDiffer?: boolean;
  /** The node ignores all messages after this time. */
  readonly deafAfterMs?: number;
  readonly throwsAtOffset?: number;
}

export function raftNode(faults: RaftNodeFaults = {}): NodeFactory {
  return async (env) => {
    const node = new RaftNode(env, faults);
    await node.open();
    return node;
  };
}

class RaftNode implements SimulatedNode {
  readonly holdsRecords = false;
  readonly replicas = undefined;
  readonly producePath = undefined;
  readonly #env: NodeEnv;
  readonly #faults: RaftNodeFaults;
  #raft!: Raft;
  image = new ToyImage(-1, new Map());
  #snapshot: Snapshot | undefined;
  #appliedTerm = 0 as Term;
  #isDriving = false;
  #timer: { cancel(): void } | undefined;
  #timerMs = Infinity;
  #nextId = 1;
  readonly #waiting = new Map<string, (response: Response) => void>();
  /** Ids of requests that were received from other nodes. */
  readonly #served = new Set<string>();
  readonly #reads = new Map<number, (response: Response) => void>();
  #proposed: {
    readonly endOffset: number;
    readonly term: Term;
    readonly done: (response: Response) => void;
  }[] = [];

  constructor(env: NodeEnv, faults: RaftNodeFaults) {
    this.#env = env;
    this.#faults = faults;
  }

  partitionsOf(): readonly PartitionMetadata[] {
    return [];
  }

  isFenced(): undefined {
    return undefined;
  }

  registeredDirectory(): undefined {
    return undefined;
  }

  electPreferred(): Promise<{ readonly ok: true } | Failure> {
    return noRecords();
  }

  reassign(): Promise<{ readonly ok: true } | Failure> {
    return noRecords();
  }

  async open(): Promise<void> {
    const env = this.#env;
    const { store } = env;
    const hard = await store.get(storeKey('h'));
    const stored = await store.get(storeKey('s'));
    this.#snapshot = stored === undefined ? undefined : (unpacked(stored) as Snapshot);
    const initial = await store.get(storeKey('v'));
    let voters: VoterSet = initial === undefined ? [] : votersOf(initial);
    if (initial === undefined && env.isFounder) {
      voters = env.initialVoters;
      await store.write([{ key: storeKey('v'), value: encodeVoters(voters) }], { sync: true });
    }
    const entries: Entry[] = [];
    const iterator = store.iterate({ from: storeKey('e'), to: storeKey('f') });
    for (let batch = await iterator.next(1e6); batch.length > 0; batch = await iterator.next(1e6)) {
      for (const { value } of batch) entries.push(entryOf(unpacked(value) as StoredEntry));
    }
    this.#stored = entries.map(({ baseOffset }) => baseOffset);
    const base = this.#snapshot?.position ?? EMPTY_LOG_POSITION;
    this.#appliedEnd = base.endOffset;
    if (this.#snapshot !== undefined) {
      voters = votersOf(bytesOf(this.#snapshot.voters));
      const { offset, topics } = this.#snapshot.image;
      this.image = new ToyImage(offset, new Map(topics));
      this.#appliedTerm = base.term;
    }
    const termStarts: TermStart[] = [];
    for (const { term, baseOffset } of entries) {
      if (termStarts.at(-1)?.term !== term) termStarts.push({ term, startOffset: baseOffset });
    }
    this.#raft = new Raft(
      {
        self: env.self,
        endpoint: env.endpoint,
        prng: env.prng,
        timing: env.timing,
        limits: { ...defaultRaftLimits, maxCachedBytes: 4_000, maxSnapshotPieceBytes: 700 },
        hardState: hard === undefined ? { term: 0 as Term, vote: undefined } : (unpacked(hard) as HardState),
        voters,
        log: {
          base,
          logStartOffset: entries[0]?.baseOffset ?? base.endOffset,
          termStarts,
          entries: entries.filter(({ endOffset }) => endOffset > base.endOffset),
        },
        bootstrapNodes: env.bootstrapNodes,
        observer: env.observer,
      },
      env.clock.monotonicMs(),
    );
    env.network.onMessage(({ from, payload }) => this.#received(from, payload));
    this.#drive();
    this.#regainVote();
  }

  /** Requests the vote of this node for its directory, as long as it belongs to a lost one. */
  #regainVote(): void {
    const { self, endpoint, clock } = this.#env;
    const voter = this.#raft.voters.find(({ nodeId }) => nodeId === self.nodeId);
    if (voter !== undefined && voter.directoryId !== self.directoryId) {
      void this.changeVoters({ type: 'update', voter: { ...self, endpoint } }, VOTE_CHECK_MS);
    }
    clock.setTimer(VOTE_CHECK_MS, () => this.#regainVote());
  }

  get status() {
    return this.#raft.status(this.#env.clock.monotonicMs());
  }

  createTopic(
    name: string,
    _partitions: number,
    _replicas: number,
    timeoutMs: number,
  ): Promise<{ ok: true; id: string } | Failure> {
    return this.#request({ type: 'command', command: { type: 'create', name } }, timeoutMs) as never;
  }

  setValue(name: string, value: string, timeoutMs: number): Promise<{ ok: true } | Failure> {
    return this.#request({ type: 'command', command: { type: 'set', name, value } }, timeoutMs) as never;
  }

  deleteTopic(name: string, timeoutMs: number): Promise<{ ok: true } | Failure> {
    return this.#request({ type: 'command', command: { type: 'delete', name } }, timeoutMs) as never;
  }

  async readBarrier(timeoutMs: number): Promise<{ ok: true; offset: Offset } | Failure> {
    const response = await this.#request({ type: 'read' }, timeoutMs);
    if (!response.ok) return response as never;
    const endMs = this.#env.clock.monotonicMs() + timeoutMs;
    while (
      this.#raft.commitOffset < response.offset! ||
      this.image.offset < this.#lastRecordBelow(response.offset!)
    ) {
      if (this.#env.clock.monotonicMs() > endMs) return failure('REQUEST_TIMED_OUT', '');
      await new Promise<void>((resolve) => this.#env.clock.setTimer(5, resolve));
    }
    return response as never;
  }

  changeVoters(change: VoterChange | VoterUpdate, timeoutMs: number): Promise<{ ok: true } | Failure> {
    return this.#request({ type: 'voters', change }, timeoutMs) as never;
  }

  transferLeadership(to: NodeId | undefined, timeoutMs: number): Promise<{ ok: true } | Failure> {
    return this.#request({ type: 'transfer', to }, timeoutMs) as never;
  }

  close(onStopping: () => void): Promise<void> {
    onStopping();
    return Promise.resolve();
  }

  // --- requests ---

  #appliedEnd = 0;

  #lastRecordBelow(offset: number): number {
    return this.#appliedEnd >= offset ? -1 : Infinity;
  }

  #request(request: Request, timeoutMs: number): Promise<Response | Failure> {
    return new Promise((resolve) => {
      const leader = this.#raft.leader;
      if (leader === undefined) {
        resolve(failure('NOT_CONTROLLER', ''));
        return;
      }
      if (leader.nodeId === this.#env.self.nodeId) {
        this.#serve(request, (response) => resolve(response));
        return;
      }
      const id = this.#nextId++;
      const timer = this.#env.clock.setTimer(timeoutMs, () => {
        this.#waiting.delete(this.#nameOf(id));
        resolve(failure('REQUEST_TIMED_OUT', ''));
      });
      this.#waiting.set(this.#nameOf(id), (response) => {
        timer.cancel();
        resolve(response);
      });
      this.#send(leader.nodeId, 2, packed({ id: this.#nameOf(id), request }));
    });
  }

  #nameOf(id: number): string {
    return `${this.#env.self.nodeId}/${this.#env.incarnation}/${id}`;
  }

  #serve(request: Request, done: (response: Response) => void): void {
    const now = this.#env.clock.monotonicMs();
    const raft = this.#raft;
    const rejected = (cause: Failure): void => done(cause);
    if (request.type === 'read') {
      if (this.#faults.readsUnconfirmed === true) {
        done({ ok: true, offset: raft.commitOffset });
        return;
      }
      const id = this.#nextId++;
      this.#reads.set(id, done);
      raft.readIndex(id);
    } else if (request.type === 'transfer') {
      done(raft.transferLeadership(request.to, now));
    } else {
      const proposed =
        request.type === 'voters'
          ? raft.proposeVoters(request.change, now)
          : raft.propose(packed(request.command), 1, now);
      if (!proposed.ok) rejected(proposed);
      else if (this.#faults.respondsEarly === true) done({ ok: true, id: `${proposed.baseOffset}` });
      else this.#proposed.push({ endOffset: proposed.baseOffset + 1, term: proposed.term, done });
    }
    this.#drive();
  }

  #received(from: NodeId, payload: Uint8Array): void {
    if (this.#env.clock.monotonicMs() > (this.#faults.deafAfterMs ?? Infinity)) return;
    const body = payload.subarray(1);
    if (payload[0] === 1) {
      const decoded = decodeMessage(body);
      if (!decoded.ok) throw new Error(decoded.message);
      this.#raft.step(decoded.message, this.#env.clock.monotonicMs());
      this.#drive();
    } else if (payload[0] === 2) {
      const { id, request } = unpacked(body) as { id: string; request: Request };
      // The network may duplicate requests.
      if (this.#served.has(id)) return;
      this.#served.add(id);
      this.#serve(request, (response) => this.#send(from, 3, packed({ id, response })));
    } else {
      const { id, response } = unpacked(body) as { id: string; response: Response };
      const waiting = this.#waiting.get(id);
      this.#waiting.delete(id);
      waiting?.(response);
    }
  }

  #send(to: NodeId, channel: number, body: Uint8Array): void {
    const payload = new Uint8Array(body.length + 1);
    payload[0] = channel;
    payload.set(body, 1);
    this.#env.network.send(to, payload);
  }

  // --- Raft driver ---

  #drive(): void {
    if (this.#isDriving) return;
    this.#isDriving = true;
    this.#loop().catch((cause: unknown) => this.#env.onFatal(cause));
  }

  async #loop(): Promise<void> {
    await Promise.resolve();
    const { clock } = this.#env;
    while (this.#raft.hasReady || this.#raft.deadlineMs <= clock.monotonicMs()) {
      if (this.#raft.deadlineMs <= clock.monotonicMs()) this.#raft.tick(clock.monotonicMs());
      await this.#do(this.#raft.takeReady(clock.monotonicMs()));
    }
    this.#isDriving = false;
    const deadlineMs = this.#raft.deadlineMs;
    if (deadlineMs === this.#timerMs) return;
    this.#timer?.cancel();
    this.#timerMs = deadlineMs;
    this.#timer = clock.setTimer(Math.max(0, deadlineMs - clock.monotonicMs()), () => {
      this.#timerMs = Infinity;
      this.#drive();
    });
  }

  /** Waits while the disk is full, as a node must. */
  async #write(writes: readonly KeyValueWrite[], sync = true): Promise<void> {
    const { clock, store } = this.#env;
    for (;;) {
      try {
        await store.write(writes, { sync });
        return;
      } catch (error) {
        if (!(error instanceof DiskError) || error.code !== 'ENOSPC') throw error;
        await new Promise<void>((resolve) => void clock.setTimer(FULL_DISK_RETRY_MS, resolve));
      }
    }
  }

  async #do(ready: Ready): Promise<void> {
    if (ready.hardState !== undefined) {
      const sync = this.#faults.votesUnsynced !== true;
      const writing = this.#write([{ key: storeKey('h'), value: packed(ready.hardState) }], sync);
      if (this.#faults.votesUnsynced !== true) await writing;
    }
    this.#sendAll(ready.messages);
    const writes = this.#logWrites(ready);
    if (writes.length > 0) await this.#write(writes);
    this.#raft.persisted(ready);
    this.#sendAll(ready.messagesAfterPersist);
    for (const entry of ready.committed) this.#apply(entry);
    this.#completeReads(ready);
    await this.#takeSnapshot();
    for (const read of ready.reads) await this.#readEntries(read);
    for (const { to, snapshot, position, maxBytes } of ready.snapshotReads) {
      const newest = this.#snapshot!;
      const bytes = packed(newest);
      const isGone = snapshot !== undefined && snapshot.endOffset !== newest.position.endOffset;
      const chunk = isGone
        ? undefined
        : {
            snapshot: newest.position,
            voters: votersOf(bytesOf(newest.voters)),
            position,
            bytes: bytes.slice(position, position + maxBytes),
            isLast: position + maxBytes >= bytes.length,
          };
      this.#raft.snapshotChunk(to, chunk, this.#env.clock.monotonicMs());
    }
  }

  #sendAll(messages: readonly RaftMessage[]): void {
    for (const message of messages) {
      const payload = encodeMessage(message, 1);
      payload[0] = 1;
      this.#env.network.send(message.to.nodeId, payload);
    }
  }

  #logWrites({ install, truncateTo, entries }: Ready) {
    const writes: { key: Uint8Array; value: Uint8Array | undefined }[] = [];
    if (install !== undefined) {
      const bytes = Buffer.concat(install.chunks);
      writes.push({ key: storeKey('s'), value: new Uint8Array(bytes) });
      for (const offset of this.#stored) writes.push({ key: storeKey('e', offset), value: undefined });
      this.#stored = [];
      this.#snapshot = unpacked(bytes) as Snapshot;
      const { offset, topics } = this.#snapshot.image;
      this.image = new ToyImage(offset, new Map(topics));
      this.#appliedEnd = install.snapshot.endOffset;
      this.#appliedTerm = install.snapshot.term;
      this.#env.onImage(this.image);
    }
    if (truncateTo !== undefined) {
      for (const offset of this.#stored) {
        if (offset >= truncateTo) writes.push({ key: storeKey('e', offset), value: undefined });
      }
      this.#stored = this.#stored.filter((offset) => offset < truncateTo);
    }
    for (const entry of entries) {
      writes.push({ key: storeKey('e', entry.baseOffset), value: packed(storedEntry(entry)) });
      this.#stored.push(entry.baseOffset);
    }
    return writes;
  }

  /** Base offsets of the entries in the store, as far as this incarnation knows them. */
  #stored: number[] = [];

  #apply(entry: Entry): void {
    this.#appliedEnd = entry.endOffset;
    this.#appliedTerm = entry.term;
    if (entry.kind === 'data') {
      this.image = this.image.apply(entry);
      this.#spoil(entry);
      this.#env.onImage(this.image);
    }
    const done = this.#proposed.filter(({ endOffset }) => endOffset <= entry.endOffset);
    this.#proposed = this.#proposed.filter(({ endOffset }) => endOffset > entry.endOffset);
    for (const { term, done: respond } of done) {
      if (term === entry.term) respond({ ok: true, ...this.#idIn(entry) });
      else respond(failure('NETWORK_EXCEPTION', ''));
    }
  }

  #spoil({ baseOffset }: Entry): void {
    const { ghosts, imagesDiffer, throwsAtOffset } = this.#faults;
    if (throwsAtOffset !== undefined && baseOffset >= throwsAtOffset) throw new Error('planted');
    const { nodeId } = this.#env.self;
    const isHaunted = (ghosts === true && baseOffset % 50 === 0) || (imagesDiffer === true && nodeId === 2);
    if (!isHaunted) return;
    const topics = new Map([...this.image.topics, ['ghost', { id: '', value: undefined }] as const]);
    this.image = new ToyImage(this.image.offset, topics);
  }

  #idIn({ kind, payload }: Entry): { readonly id?: string } {
    if (kind !== 'data') return {};
    const topic = this.image.topic((unpacked(payload) as Command).name);
    return topic === undefined ? {} : { id: topic.id };
  }

  #completeReads({ confirmedReads, failedReads }: Ready): void {
    for (const { id, offset } of confirmedReads) {
      this.#reads.get(id)?.({ ok: true, offset });
      this.#reads.delete(id);
    }
    for (const { id, cause } of failedReads) {
      this.#reads.get(id)?.(cause);
      this.#reads.delete(id);
    }
  }

  async #takeSnapshot(): Promise<void> {
    const end = this.#appliedEnd;
    if (end - (this.#snapshot?.position.endOffset ?? 0) < SNAPSHOT_EVERY) return;
    const { offset, topics } = this.image;
    this.#snapshot = {
      position: { endOffset: end as Offset, term: this.#appliedTerm },
      voters: hexOf(encodeVoters(this.#raft.votersAsOf(end as Offset))),
      image: { offset, topics: [...topics] },
    };
    const start = end - KEEP_ENTRIES;
    const writes = this.#stored
      .filter((at) => at < start)
      .map((at) => ({ key: storeKey('e', at), value: undefined }));
    this.#stored = this.#stored.filter((at) => at >= start);
    await this.#write([{ key: storeKey('s'), value: packed(this.#snapshot) }, ...writes]);
    this.#raft.snapshotTaken(end as Offset);
    if (writes.length > 0 && this.#stored.length > 0) this.#raft.logRemovedBefore(this.#stored[0]! as Offset);
  }

  async #readEntries({ to, from, upTo, maxBytes }: Ready['reads'][number]): Promise<void> {
    const found: Entry[] = [];
    let bytes = 0;
    const iterator = this.#env.store.iterate({ from: storeKey('e', from), to: storeKey('e', upTo) });
    for (let batch = await iterator.next(1e5); batch.length > 0; batch = await iterator.next(1e5)) {
      for (const { value } of batch) {
        const entry = entryOf(unpacked(value) as StoredEntry);
        bytes += entry.payload.length;
        if (found.length === 0 || bytes <= maxBytes) found.push(entry);
      }
    }
    this.#raft.entriesRead(to, from, found);
  }
}

function votersOf(bytes: Uint8Array): VoterSet {
  const decoded = decodeVoters(bytes);
  if (!decoded.ok) throw new Error(decoded.message);
  return decoded.voters;
}
