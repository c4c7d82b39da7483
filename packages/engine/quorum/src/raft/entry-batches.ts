// Encodes Raft log entries as record batches: one batch per entry, identical on every replica. The
// controller's proposals are batches already. Entries added by Raft are control batches with Kafka's types
// (LEADER_CHANGE 2, KRAFT_VOTERS 6), the payload as the value and timestamp 0, so that Kafka's tools can list
// the log.

import {
  failure,
  invariant,
  MAX_INT32,
  readInt16,
  writeInt16,
  type Failure,
  type LeaderEpoch,
  type Offset,
  type Term,
} from '@tidemark/core';
import type { AppendBatch } from '@tidemark/log';
import type { Entry, EntryKind } from '@tidemark/raft';
import {
  BATCH_HEADER_BYTES,
  BatchBuilder,
  batchBaseOffset,
  batchEnd,
  batchIsControl,
  batchLastOffset,
  batchLeaderEpoch,
  readBatchHeader,
  RecordCursor,
  rewriteBatch,
  validateBatches,
  type Codecs,
  type CompressionCodec,
} from '@tidemark/record';

const CONTROL_TYPES: { readonly [K in Exclude<EntryKind, 'data'>]: number } = { leaderChange: 2, voters: 6 };
const KEY_BYTES = 4;

const error = failure('UNSUPPORTED_COMPRESSION_TYPE', 'The metadata log does not support compression.');
const noCodec: CompressionCodec = { compress: (bytes) => bytes, decompress: () => error };
export const noCodecs: Codecs = { gzip: noCodec, snappy: noCodec, lz4: noCodec, zstd: noCodec };

export interface EntryBatch {
  readonly bytes: Uint8Array;
  readonly batches: readonly [AppendBatch];
}

/** Converts an entry to the stored format. A `data` payload is modified in place and reused, not copied. */
export function entryBatch({ kind, term, baseOffset, payload }: Entry): EntryBatch {
  const epoch = term as number as LeaderEpoch;
  const bytes = kind === 'data' ? payload : controlBatch(kind, payload);
  rewriteBatch(bytes, 0, baseOffset, epoch);
  return { bytes, batches: [{ at: 0, ...readBatchHeader(bytes, 0) }] };
}

function controlBatch(kind: Exclude<EntryKind, 'data'>, value: Uint8Array): Uint8Array {
  const key = new Uint8Array(KEY_BYTES);
  writeInt16(key, 2, CONTROL_TYPES[kind]);
  const builder = new BatchBuilder({ capacityBytes: BATCH_HEADER_BYTES + value.length + 32 });
  builder.append(0, key, value);
  return builder.build({ isControl: true });
}

/**
 * Decodes entries from complete consecutive batches read from the log. Fails with CORRUPT_MESSAGE for
 * anything else.
 */
export function decodeEntries(
  bytes: Uint8Array,
): { readonly ok: true; readonly entries: readonly Entry[] } | Failure {
  const entries: Entry[] = [];
  for (let at = 0; at < bytes.length; at = batchEnd(bytes, at)) {
    const batch = bytes.subarray(at, batchEnd(bytes, at));
    const range = {
      term: batchLeaderEpoch(batch, 0) as number as Term,
      baseOffset: batchBaseOffset(batch, 0),
      endOffset: (batchLastOffset(batch, 0) + 1) as Offset,
    };
    if (!batchIsControl(batch, 0)) {
      entries.push({ kind: 'data', ...range, payload: batch });
      continue;
    }
    const control = controlOf(batch);
    if (control === undefined) {
      return failure(
        'CORRUPT_MESSAGE',
        `The metadata log has an unknown control batch at ${range.baseOffset}.`,
      );
    }
    entries.push({ ...control, ...range });
  }
  return { ok: true, entries };
}

function controlOf(batch: Uint8Array): Pick<Entry, 'kind' | 'payload'> | undefined {
  const cursor = new RecordCursor({ codecs: noCodecs, showControlRecords: true });
  cursor.load(batch, batchBaseOffset(batch, 0));
  if (!cursor.next()) return undefined;
  const key = cursor.key();
  const value = cursor.value();
  if (key?.length !== KEY_BYTES || value === null) return undefined;
  const type = readInt16(key, 2);
  const kind = (Object.keys(CONTROL_TYPES) as (keyof typeof CONTROL_TYPES)[]).find(
    (name) => CONTROL_TYPES[name] === type,
  );
  return kind === undefined ? undefined : { kind, payload: value.slice() };
}

const RULES = {
  maxBatchBytes: MAX_INT32,
  maxInflatedBytes: 0,
  codecs: noCodecs,
  origin: 'replica',
} as const;

/** Validates an entry received from another node. Returns the error if it must not be written to the log. */
export function validateEntry({ kind, payload, baseOffset, endOffset }: Entry): Failure | undefined {
  if (kind !== 'data') return undefined;
  const checked = validateBatches(payload, RULES);
  if (!checked.ok) return checked;
  const [batch] = checked.batches;
  invariant(batch !== undefined, 'what was validated holds a batch');
  if (checked.batches.length > 1 || batch.isControl || batch.lastOffsetDelta + 1 !== endOffset - baseOffset) {
    return failure('CORRUPT_MESSAGE', `The entry at ${baseOffset} is not one batch of its width.`);
  }
  return undefined;
}
