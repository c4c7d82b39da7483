// Typical mistakes in share groups, which the workers of the production clients must find. `find` refers to the compiled files.

import { type Mutant } from './mutant.ts';

const mutants: readonly Omit<Mutant, 'clients'>[] = [
  {
    name: 'a record that a member has locked is delivered to others',
    file: 'queue/dist/acquisition.js',
    find: 'if (run.state !== AVAILABLE || isWanted',
    replace: 'if ((run.state !== AVAILABLE && run.state !== ACQUIRED) || isWanted',
    expected: ['record-locked-twice'],
  },
  {
    name: 'an acknowledgement of a queue is confirmed before it is stored',
    file: 'runtime/dist/queue/share-partition-leader.js',
    find: 'const unstored = await this.#stored();',
    replace: 'void this.#stored(); const unstored = undefined;',
    expected: ['finished-record-delivered'],
  },
  {
    name: 'records are sent before their delivery is stored',
    file: 'runtime/dist/queue/share-partition-leader.js',
    find: 'const failed = await this.#stored();',
    replace: 'void this.#stored(); const failed = undefined;',
    expected: ['delivery-not-counted', 'record-locked-twice'],
  },
  {
    name: 'a crash uses up an attempt of records that were only prefetched',
    file: 'queue/dist/share-partition.js',
    find: 'isLost && (run.marks & UNSTARTED) !== 0 ?',
    replace: 'false ?',
    expected: ['attempt-not-started'],
  },
  {
    name: 'a crash does not count for a record that was started',
    file: 'queue/dist/share-partition.js',
    find: 'isLost && (run.marks & UNSTARTED) !== 0 ?',
    replace: 'isLost ?',
    expected: ['delivery-not-counted'],
  },
  {
    name: 'finished records stay in an index if an earlier one is unfinished',
    file: 'queue/dist/inspection.js',
    find: 'this.#expirations?.finished(first, last);',
    replace: 'if (first === this.#states.start) this.#expirations?.finished(first, last);',
    expected: ['liveness'],
  },
  {
    name: 'a resend ignores the limit of the stored state',
    file: 'queue/dist/share-partition.js',
    find: 'stored + added <= limit',
    replace: 'true',
    expected: ['share-state-too-large'],
  },
  {
    name: 'a new leader ignores the pages of the stored state',
    file: 'queue/dist/state/paged-state.js',
    find: 'if (page.lastOffset < firstOffset)',
    replace: 'if (true)',
    expected: ['finished-record-delivered', 'record-locked-twice', 'delivery-not-counted'],
  },
  {
    name: 'the lock of a record does not expire',
    file: 'queue/dist/holds.js',
    find: 'this.#open(member, deadlineMs)',
    replace: 'this.#open(member, Infinity)',
    expected: ['liveness'],
  },
  {
    name: 'records with the same key are delivered at the same time',
    file: 'queue/dist/key-order.js',
    find: 'const previous = this.#last.get(hash);',
    replace: 'const previous = undefined;',
    expected: ['key-order'],
  },
  {
    name: 'a new leader skips the records that its predecessor has not delivered',
    file: 'runtime/dist/queue/loaded-state.js',
    find: 'return state.startOffset === -1 ?',
    replace: 'return state.startOffset >= -1 ?',
    expected: ['liveness'],
  },
  {
    name: 'a rejected record is finished without a dead letter',
    file: 'queue/dist/share-partition.js',
    find: 'if (this.settings.hasDeadLetters) {',
    replace: 'if (this.settings.hasDeadLetters && cause !== "rejected") {',
    expected: ['liveness'],
  },
  {
    name: 'dead letters wait behind one that their topic rejects',
    file: 'runtime/dist/queue/pending-dead-letters.js',
    find: "outcome.scope === 'batch'",
    replace: 'false',
    expected: ['liveness'],
  },
  {
    name: 'a dead letter that its topic rejects is dropped',
    file: 'runtime/dist/queue/pending-dead-letters.js',
    find: 'this.#setAside(letter, lastOffset, outcome.error);',
    replace: 'records.dropDeadLetters(lastOffset, lastOffset);',
    expected: ['liveness'],
  },
  {
    name: 'a follower applies retention to jobs that its leader keeps',
    file: 'runtime/dist/queue/share-retention.js',
    find: "removal === 'retention' ? logStartOffset : from",
    replace: 'Infinity',
    expected: ['unfinished-job-deleted'],
  },
  {
    name: 'retention does not wait for a share group whose state is unknown',
    file: 'runtime/dist/queue/share-retention.js',
    find: '(groupId) => startOffsets.get(groupId) ?? 0',
    replace: '(groupId) => startOffsets.get(groupId) ?? Infinity',
    expected: ['unfinished-job-deleted'],
  },
];

export const queueMutants: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, clients: 'queue' }));
