// All log entries that any replica ever had, as linked chains. A link refers to its predecessor, so it
// identifies a whole log up to there. Two logs are identical up to an offset if they contain the same link,
// so that Raft's log properties can be checked by comparing references.

import { type Offset, type Term } from '@tidemark/core';
import { decodeVoters, type Entry, type EntryKind, type LogPosition, type VoterSet } from '@tidemark/raft';

export interface LogChainLink {
  readonly endOffset: Offset;
  readonly baseOffset: Offset;
  readonly term: Term;
  readonly kind: EntryKind;
  /** Hash of this entry and all previous ones. */
  readonly hash: number;
  /** Undefined only for the common origin. */
  readonly previous: LogChainLink | undefined;
  /** Only for `voters` entries. */
  readonly voters: VoterSet | undefined;
  /** The newest `voters` entry up to and including this one. */
  readonly votersLink: LogChainLink | undefined;
}

const TERM_STRIDE = 2 ** 32;
const positionOf = (term: number, endOffset: number): number => term * TERM_STRIDE + endOffset;

export class LogHistory {
  readonly origin: LogChainLink;
  readonly #links = new Map<number, LogChainLink>();

  /** `voters`: the voters before the first entry. */
  constructor(voters?: VoterSet) {
    const origin = {
      endOffset: 0 as Offset,
      baseOffset: 0 as Offset,
      term: 0 as Term,
      kind: 'data' as const,
      hash: 0,
      previous: undefined,
      voters,
      votersLink: undefined as LogChainLink | undefined,
    };
    if (voters !== undefined) origin.votersLink = origin;
    this.origin = origin;
  }

  /** The log that ends with an entry of `term` at `endOffset`, if any replica ever had one. */
  find({ term, endOffset }: LogPosition): LogChainLink | undefined {
    return endOffset === 0 ? this.origin : this.#links.get(positionOf(term, endOffset));
  }

  /**
   * Returns the link for `entry` after `previous`. Returns undefined if a different log already ends with the
   * same term and offset, which means that one term has two histories.
   */
  extend(previous: LogChainLink, entry: Entry): LogChainLink | undefined {
    const hash = hashOf(previous.hash, entry);
    const position = positionOf(entry.term, entry.endOffset);
    const known = this.#links.get(position);
    if (known !== undefined) {
      return known.previous === previous && known.hash === hash ? known : undefined;
    }
    const { baseOffset, endOffset, term, kind, payload } = entry;
    const voters = kind === 'voters' ? votersOf(payload) : undefined;
    const { votersLink } = previous;
    const link = { endOffset, baseOffset, term, kind, hash, previous, voters, votersLink };
    if (voters !== undefined) link.votersLink = link;
    this.#links.set(position, link);
    return link;
  }
}

/** The prefix of `link`'s log that ends at `endOffset`. Undefined if no entry ends there. */
export function logPrefixAt(link: LogChainLink, endOffset: number): LogChainLink | undefined {
  let at: LogChainLink | undefined = link;
  while (at !== undefined && at.endOffset > endOffset) at = at.previous;
  return at?.endOffset === endOffset ? at : undefined;
}

/** Format for messages: `term:endOffset#hash`. */
export function formatLogLink({ term, endOffset, hash }: LogChainLink): string {
  return `${term}:${endOffset}#${(hash >>> 0).toString(16)}`;
}

function votersOf(payload: Uint8Array): VoterSet | undefined {
  const decoded = decodeVoters(payload);
  return decoded.ok ? decoded.voters : undefined;
}

const KIND_CODES: Readonly<Record<EntryKind, number>> = { data: 1, leaderChange: 2, voters: 3 };

/**
 * Skip the base offset, length and leader epoch at the start of a record batch. They are set when it is
 * stored, and the entry also contains them.
 */
const STAMPED_BYTES = 16;

function hashOf(previous: number, { kind, term, payload }: Entry): number {
  let hash = Math.imul(previous ^ term, 0x9e3779b1) ^ KIND_CODES[kind] ^ (payload.length << 3);
  const from = kind === 'data' ? STAMPED_BYTES : 0;
  const whole = payload.length - ((payload.length - from) & 3);
  for (let at = from; at < whole; at += 4) {
    const word = payload[at]! | (payload[at + 1]! << 8) | (payload[at + 2]! << 16) | (payload[at + 3]! << 24);
    hash = Math.imul(hash ^ word, 0x85ebca6b);
    hash ^= hash >>> 13;
  }
  for (let at = Math.max(from, whole); at < payload.length; at++) {
    hash = Math.imul(hash ^ payload[at]!, 0xc2b2ae35);
  }
  return hash ^ (hash >>> 16);
}
