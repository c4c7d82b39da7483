// Encodes the commit history of a transactional ID: digests of its latest commits, from which any broker can
// recognize a retry. The transaction coordinator stores the history in the same record that decides a commit,
// so both change atomically.

import { createHash } from 'node:crypto';
import { invariant, TidemarkError } from '@tidemark/core';

/** The values of the first byte of an encoded history, which identifies its format. */
const FORMATS = { sequence: 1, consumed: 2 } as const;
export const DIGEST_BYTES = 12;
const NUMBER_BYTES = 8;
const MEMBER_BYTES = 4;
const ENTRY_BYTES = MEMBER_BYTES + DIGEST_BYTES;
/**
 * The history keeps this many of the latest commits. Beyond them, and up to `MAX_ENTRIES`, it keeps only each
 * group member's last commit, because the member may still retry that commit.
 */
const RECENT_ENTRIES = 8;
const MAX_ENTRIES = 16;

export interface HistoryLookup {
  /** True if the history shows that the same transaction was committed before. */
  readonly isKnown: boolean;
  /** The history to store if the transaction is committed now. */
  readonly next: Uint8Array;
}

export const digest = (...parts: readonly (Uint8Array | string)[]): Buffer =>
  parts
    .reduce((hash, part) => hash.update(part), createHash('sha256'))
    .digest()
    .subarray(0, DIGEST_BYTES);

/**
 * Looks up a numbered transaction in the stored history. Throws OUT_OF_ORDER_SEQUENCE_NUMBER unless the
 * transaction is an exact retry of the last commit or has a higher number.
 */
export function lookUpSequence(
  stored: Uint8Array | undefined,
  number: number,
  content: Buffer,
): HistoryLookup {
  const next = Buffer.concat([Buffer.of(FORMATS.sequence), Buffer.alloc(NUMBER_BYTES), content]);
  next.writeDoubleBE(number, 1);
  if (stored === undefined) return { isKnown: false, next };
  if (next.equals(stored)) return { isKnown: true, next };
  if (stored[0] !== FORMATS.sequence || stored.length !== next.length) throw foreignHistoryError();
  const last = Buffer.from(stored).readDoubleBE(1);
  if (number > last) return { isKnown: false, next };
  const detail = number === last ? ', which had other records' : '';
  throw new TidemarkError(
    'OUT_OF_ORDER_SEQUENCE_NUMBER',
    `sequence.number is ${number}, but the last committed number is ${last}${detail}. ` +
      'This call stored nothing, and its records may never have been stored. Number transactions in the order ' +
      'in which you send them, and use a separate transactional_id for each writer',
  );
}

/**
 * Looks up a consumer's transaction in the stored history. `content` must be a digest of both the writes and
 * the consumed offset ranges.
 */
export function lookUpConsumed(
  stored: Uint8Array | undefined,
  member: string,
  content: Buffer,
): HistoryLookup {
  const bytes = Buffer.from(stored ?? [FORMATS.consumed]);
  if (bytes[0] !== FORMATS.consumed || bytes.length % ENTRY_BYTES !== 1) throw foreignHistoryError();
  invariant(content.length === DIGEST_BYTES, 'all entries of a history have the same size');
  const own = Buffer.concat([digest(member).subarray(0, MEMBER_BYTES), content]);
  const kept: Buffer[] = [own];
  let isKnown = false;
  for (let at = 1; at < bytes.length; at += ENTRY_BYTES) {
    const entry = bytes.subarray(at, at + ENTRY_BYTES);
    isKnown ||= entry.equals(own);
    const isLastOfMember = kept.every((newer) => newer.readUInt32BE() !== entry.readUInt32BE());
    if (kept.length < (isLastOfMember ? MAX_ENTRIES : RECENT_ENTRIES)) kept.push(entry);
  }
  return { isKnown, next: Buffer.concat([Buffer.of(FORMATS.consumed), ...kept]) };
}

const foreignHistoryError = (): TidemarkError =>
  new TidemarkError(
    'INVALID_TXN_STATE',
    'another kind of writer uses this transactional ID; keep IDs of the form GROUP/TOPIC/PARTITION for consumers',
  );
