// Data that a metadata replica stores next to its log, in a key-value store: the hard state, the image, and
// the image's position and voters. Image, position and voters change in one atomic batch. After a crash the
// store therefore contains the image at exactly one offset, and replaying the log from there restores the
// current image.

import {
  byteString,
  FieldReader,
  FieldWriter,
  integer,
  MalformedRecord,
  optional,
  struct,
  type FieldCodec,
} from '@tidemark/codec';
import {
  failure,
  MAX_INT32,
  TidemarkError,
  type KeyValueEntry,
  type KeyValueIterator,
  type KeyValueStore,
  type KeyValueWrite,
  type Offset,
  type Term,
} from '@tidemark/core';
import {
  EMPTY_LOG_POSITION,
  replicaCodec,
  votersCodec,
  type HardState,
  type LogPosition,
  type VoterSet,
} from '@tidemark/raft';
import type { DiskSpaceGuard } from './disk-space-guard.ts';
import type { HardStateCopy } from './hard-state-copy.ts';
import {
  NEVER_RECOVERED,
  recoveriesCodec,
  type RecoveryMembership,
  type QuorumRecoveryState,
} from './recovery-history.ts';

/** Position and voters of the stored image. */
export interface StoredImageInfo {
  readonly position: LogPosition;
  /** The voters in effect at `position`. */
  readonly voters: VoterSet;
}

const STORED_STATE_VERSION = 1;
const HARD_STATE_KEY = Uint8Array.of(0x68);
const RECOVERY_STATE_KEY = Uint8Array.of(0x72);
const IMAGE_STATE_KEY = Uint8Array.of(0x73);
/** Key range of the image entries; see the controller's `imageEntries`. */
const IMAGE_RANGE = { from: Uint8Array.of(0x69), to: Uint8Array.of(0x6a) } as const;

const term = integer<Term>(MAX_INT32);
const hardStateCodec = struct<HardState>({ term, vote: optional(replicaCodec) });
const imageStateCodec = struct<StoredImageInfo>({
  position: struct<LogPosition>({ endOffset: integer<Offset>(Number.MAX_SAFE_INTEGER), term }),
  voters: votersCodec,
});

const MEMBERSHIPS: readonly RecoveryMembership[] = ['member', 'excluded', 'rejoining'];
const membershipCode = integer<number>(MEMBERSHIPS.length - 1);
const recoveryStateCodec = struct<QuorumRecoveryState>({
  recoveries: recoveriesCodec,
  membership: {
    write: (writer, membership) => membershipCode.write(writer, MEMBERSHIPS.indexOf(membership)),
    read: (reader) => MEMBERSHIPS[membershipCode.read(reader)]!,
  },
});

/** Size of one read when the old image is replaced, in bytes. */
const READ_BYTES = 1024 * 1024;

/**
 * Stores the hard state, the recovery state and the metadata image of a replica. Writes wait while the disk
 * is full.
 */
export class MetadataStore {
  readonly #store: KeyValueStore;
  readonly #diskSpace: Pick<DiskSpaceGuard, 'persist'>;
  readonly #copy: HardStateCopy | undefined;

  constructor(store: KeyValueStore, diskSpace: Pick<DiskSpaceGuard, 'persist'>, copy?: HardStateCopy) {
    this.#copy = copy;
    this.#store = store;
    this.#diskSpace = diskSpace;
  }

  /** Undefined in a new store. Rejects with TidemarkError when the state cannot be read. */
  async loadHardState(): Promise<HardState | undefined> {
    const state = await this.#load(HARD_STATE_KEY, hardStateCodec, 'hard state');
    if (state === undefined) return undefined;
    const copy = decoded(await this.#copy?.read(), hardStateCodec, 'copy of the hard state') ?? state;
    const isLost =
      copy.term > state.term ||
      (copy.term === state.term && state.vote === undefined && copy.vote !== undefined);
    const { term, vote } = isLost ? copy : state;
    if (isLost) await this.saveHardState({ term, vote });
    return { term, vote };
  }

  async loadImageState(): Promise<StoredImageInfo> {
    const state = await this.#load(IMAGE_STATE_KEY, imageStateCodec, 'image state');
    return state ?? { position: EMPTY_LOG_POSITION, voters: [] };
  }

  async loadRecoveryState(): Promise<QuorumRecoveryState> {
    return (await this.#load(RECOVERY_STATE_KEY, recoveryStateCodec, 'recovery state')) ?? NEVER_RECOVERED;
  }

  /** Saves the recovery state. Resolves when it is durable. */
  saveRecoveryState(state: QuorumRecoveryState): Promise<void> {
    return this.#write([{ key: RECOVERY_STATE_KEY, value: encoded(recoveryStateCodec, state) }], true);
  }

  /**
   * Replaces the image, the hard state and the recovery state in one durable write. The next start restarts
   * the log at the image.
   */
  saveRecovered(
    entries: readonly KeyValueEntry[],
    state: StoredImageInfo,
    recovery: QuorumRecoveryState,
  ): Promise<void> {
    return this.replaceImage(entries, state, [
      { key: HARD_STATE_KEY, value: encoded(hardStateCodec, { term: state.position.term, vote: undefined }) },
      { key: RECOVERY_STATE_KEY, value: encoded(recoveryStateCodec, recovery) },
    ]);
  }

  /** Resolves when the state is durable. */
  async saveHardState(state: HardState): Promise<void> {
    const value = encoded(hardStateCodec, state);
    await this.#write([{ key: HARD_STATE_KEY, value }], true);
    await this.#copy?.write(value);
  }

  /**
   * Stores the voters of the initial formation and an initial hard state, which make this replica a member of
   * the quorum. Durable.
   */
  saveBootstrap(voters: VoterSet): Promise<void> {
    const state = { position: EMPTY_LOG_POSITION, voters };
    const writes = [
      { key: HARD_STATE_KEY, value: encoded(hardStateCodec, { term: 0 as Term, vote: undefined }) },
      { key: IMAGE_STATE_KEY, value: encoded(imageStateCodec, state) },
    ];
    return this.#write(writes, true);
  }

  /**
   * Atomically writes changes of the image together with its new position and voters. `sync` makes this and
   * all earlier writes durable.
   */
  saveImage(writes: readonly KeyValueWrite[], state: StoredImageInfo, sync: boolean): Promise<void> {
    return this.#write([...writes, { key: IMAGE_STATE_KEY, value: encoded(imageStateCodec, state) }], sync);
  }

  /** Replaces the whole image with `entries`, atomically with the `other` writes. Durable. */
  async replaceImage(
    entries: readonly KeyValueEntry[],
    state: StoredImageInfo,
    other: readonly KeyValueWrite[] = [],
  ): Promise<void> {
    const writes = [...other];
    const kept = new Set(entries.map(({ key }) => keyText(key)));
    const old = this.iterateImage();
    for (let some = await old.next(READ_BYTES); some.length > 0; some = await old.next(READ_BYTES)) {
      for (const { key } of some) if (!kept.has(keyText(key))) writes.push({ key, value: undefined });
    }
    await old.close();
    await this.saveImage([...writes, ...entries], state, true);
  }

  /** Iterates over a consistent view of the image entries. */
  iterateImage(): KeyValueIterator {
    return this.#store.iterate(IMAGE_RANGE);
  }

  close(): Promise<void> {
    return this.#store.close();
  }

  #write(writes: readonly KeyValueWrite[], sync: boolean): Promise<void> {
    return this.#diskSpace.persist(() => this.#store.write(writes, { sync }));
  }

  async #load<T extends object>(key: Uint8Array, codec: FieldCodec<T>, what: string): Promise<T | undefined> {
    return decoded(await this.#store.get(key), codec, what);
  }
}

function decoded<T>(bytes: Uint8Array | undefined, codec: FieldCodec<T>, what: string): T | undefined {
  if (bytes === undefined) return undefined;
  const reader = new FieldReader(bytes);
  try {
    const version = reader.unsigned();
    if (version === STORED_STATE_VERSION) return codec.read(reader);
    throw new TidemarkError(
      'UNSUPPORTED_VERSION',
      `The ${what} in the data directory has version ${version}, which this version does not support. Start the node with the newer version.`,
    );
  } catch (error) {
    if (!(error instanceof MalformedRecord)) throw error;
    throw TidemarkError.from(
      failure('CORRUPT_MESSAGE', `The ${what} in the data directory ${error.message}.`),
    );
  }
}

function encoded<T>(codec: FieldCodec<T>, value: T): Uint8Array {
  const writer = new FieldWriter();
  writer.unsigned(STORED_STATE_VERSION);
  codec.write(writer, value);
  return writer.finish();
}

const keyText = (key: Uint8Array): string => String.fromCharCode(...key);

/** Encodes image entries for a snapshot, as alternating keys and values. */
export function encodeSnapshotChunk(entries: readonly KeyValueEntry[]): Uint8Array {
  const writer = new FieldWriter();
  for (const { key, value } of entries) {
    byteString.write(writer, key);
    byteString.write(writer, value);
  }
  return writer.finish();
}

/** Decodes a snapshot piece, which contains complete entries. Returns copies. Throws MalformedRecord. */
export function decodeSnapshotChunk(bytes: Uint8Array): readonly KeyValueEntry[] {
  const reader = new FieldReader(bytes);
  const entries: KeyValueEntry[] = [];
  while (reader.left > 0) {
    const key = byteString.read(reader).slice();
    entries.push({ key, value: byteString.read(reader).slice() });
  }
  return entries;
}
