// The format of a page, which holds a few hundred consecutive batches of a large state in a few bytes each.
// Offsets and times are delta-encoded. Pages stay encoded in memory, and decoding malformed bytes throws
// `MalformedRecord`.

import { FieldReader, FieldWriter, MalformedRecord, text } from '@tidemark/codec';
import {
  deadLetterReasons,
  type StateBatch,
  type StoredAcquisitionLock,
  type StoredRecordState,
} from './share-state.ts';

export interface StatePage {
  readonly firstOffset: number;
  readonly lastOffset: number;
  readonly highestDeliveryCount: number;
  /** Whether a batch has a `deadLetterReason`. */
  readonly hasDeadLetters: boolean;
  readonly bytes: Uint8Array;
}

/**
 * An encoded batch begins with a header. Its two low bits are an index into this list, and the other bits say
 * which optional fields follow the batch's length.
 */
const STATES: readonly StoredRecordState[] = ['available', 'acknowledged', 'archived'];
const STATE_MASK = 3;
const GAP = 4;
const COUNT = 8;
const LOCK_OR_DELAY = 16;
/**
 * Says that the batch has the same lock or delay as the last batch that had one, so it is not encoded again.
 */
const SAME_LOCK_OR_DELAY = 32;
const DEAD_LETTER_REASON = 64;
const PRIORITY = 128;
const FLAGS = 256;
const MAX_HEADER = 511;

const NO_LOCK_OR_DELAY: StoredAcquisitionLock = { timestampMs: 0, waitMs: 0, member: undefined };

/** Encodes a page. `batches` must be in offset order and not empty. */
export function buildStatePage(batches: readonly StateBatch[]): StatePage {
  const writer = new FieldWriter(4 * batches.length);
  /**
   * Map from member ID to its number, starting at 1. A page spells out each ID once, and then refers to it by
   * number.
   */
  const members = new Map<string, number>();
  let previous = NO_LOCK_OR_DELAY;
  let next = 0;
  for (const batch of batches) {
    const {
      firstOffset,
      lastOffset,
      deliveryCount,
      lockOrDelay,
      deadLetterReason,
      acknowledgedPriority,
      flags,
    } = batch;
    const header =
      STATES.indexOf(batch.state) |
      (firstOffset > next ? GAP : 0) |
      (deliveryCount > 0 ? COUNT : 0) |
      (lockOrDelay === undefined
        ? 0
        : isSameLockOrDelay(lockOrDelay, previous)
          ? SAME_LOCK_OR_DELAY
          : LOCK_OR_DELAY) |
      (deadLetterReason === undefined ? 0 : DEAD_LETTER_REASON) |
      (acknowledgedPriority === undefined ? 0 : PRIORITY) |
      (flags === undefined ? 0 : FLAGS);
    writer.unsigned(header);
    writer.unsigned(lastOffset - firstOffset);
    if (header & GAP) writer.unsigned(firstOffset - next);
    if (header & COUNT) writer.unsigned(deliveryCount);
    if (header & LOCK_OR_DELAY) writeLockOrDelay(writer, lockOrDelay!, previous, members);
    if (header & DEAD_LETTER_REASON) writer.unsigned(deadLetterReasons.indexOf(deadLetterReason!));
    if (header & PRIORITY) writer.unsigned(acknowledgedPriority!);
    if (header & FLAGS) writer.unsigned(flags!);
    previous = lockOrDelay ?? previous;
    next = lastOffset + 1;
  }
  return summarized(batches, writer.finish());
}

/** Validates an encoded page and computes its summary fields. The page gets its own copy of `bytes`. */
export function decodePage(bytes: Uint8Array): StatePage {
  const batches = readPageBatches({ bytes });
  if (batches.length === 0) throw new MalformedRecord('has an empty page');
  return summarized(batches, Uint8Array.from(bytes));
}

export function readPageBatches({ bytes }: Pick<StatePage, 'bytes'>): readonly StateBatch[] {
  const reader = new FieldReader(bytes);
  const batches: StateBatch[] = [];
  const members: string[] = [];
  let lockOrDelay = NO_LOCK_OR_DELAY;
  let next = 0;
  while (reader.left > 0) {
    const header = reader.unsigned(MAX_HEADER);
    const state = STATES[header & STATE_MASK];
    if (state === undefined) throw new MalformedRecord(`has the unknown state ${header & STATE_MASK}`);
    const span = reader.unsigned();
    const firstOffset = next + (header & GAP ? reader.unsigned() : 0);
    const deliveryCount = header & COUNT ? reader.unsigned() : 0;
    if (header & LOCK_OR_DELAY) lockOrDelay = readLockOrDelay(reader, lockOrDelay, members);
    batches.push({
      firstOffset,
      lastOffset: firstOffset + span,
      state,
      deliveryCount,
      lockOrDelay: header & (LOCK_OR_DELAY | SAME_LOCK_OR_DELAY) ? lockOrDelay : undefined,
      // An unknown code comes from a newer version. Read it as `rejected`, so that the dead letter is still
      // written.
      deadLetterReason:
        header & DEAD_LETTER_REASON ? (deadLetterReasons[reader.unsigned()] ?? 'rejected') : undefined,
      acknowledgedPriority: header & PRIORITY ? reader.unsigned() : undefined,
      flags: header & FLAGS ? reader.unsigned() : undefined,
    });
    next = firstOffset + span + 1;
  }
  return batches;
}

function summarized(batches: readonly StateBatch[], bytes: Uint8Array): StatePage {
  return {
    firstOffset: batches[0]!.firstOffset,
    lastOffset: batches.at(-1)!.lastOffset,
    highestDeliveryCount: batches.reduce((highest, batch) => Math.max(highest, batch.deliveryCount), 0),
    hasDeadLetters: batches.some(({ deadLetterReason }) => deadLetterReason !== undefined),
    bytes,
  };
}

const isSameLockOrDelay = (one: StoredAcquisitionLock, other: StoredAcquisitionLock): boolean =>
  one.timestampMs === other.timestampMs && one.waitMs === other.waitMs && one.member === other.member;

function writeLockOrDelay(
  writer: FieldWriter,
  { timestampMs, waitMs, member }: StoredAcquisitionLock,
  previous: StoredAcquisitionLock,
  members: Map<string, number>,
): void {
  writer.unsigned(zigzag(timestampMs - previous.timestampMs));
  writer.unsigned(zigzag(waitMs - previous.waitMs));
  writer.unsigned(member === undefined ? 0 : (members.get(member) ?? members.size + 1));
  if (member === undefined || members.has(member)) return;
  members.set(member, members.size + 1);
  writer.text(member);
}

function readLockOrDelay(
  reader: FieldReader,
  previous: StoredAcquisitionLock,
  members: string[],
): StoredAcquisitionLock {
  const timestampMs = previous.timestampMs + fromZigzag(reader.unsigned());
  const waitMs = previous.waitMs + fromZigzag(reader.unsigned());
  const position = reader.unsigned(members.length + 1);
  if (position > members.length) members.push(text.read(reader));
  return { timestampMs, waitMs, member: position === 0 ? undefined : members[position - 1] };
}

const zigzag = (value: number): number => (value < 0 ? -2 * value - 1 : 2 * value);
const fromZigzag = (value: number): number => (value % 2 === 1 ? -(value + 1) / 2 : value / 2);
