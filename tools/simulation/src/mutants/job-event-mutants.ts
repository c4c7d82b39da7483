// Mistakes in the event logs of queues and in completions in a transaction. `find` refers to the compiled
// files.

import type { Mutant } from './mutant.ts';

const REPEATED_JOB: Mutant['expected'] = [
  'job-state-lost',
  'job-ended-twice',
  'ended-job-started',
  'job-effect-wrong',
];

const mutants: readonly Omit<Mutant, 'clients'>[] = [
  {
    name: 'job events: a new leader does not replay them',
    file: 'delivery/dist/job-events/job-journal.js',
    find: 'this.#session.open(eventOffset,',
    replace: 'this.#session.open(Infinity,',
    expected: REPEATED_JOB,
  },
  {
    name: 'job events: the result of another job is stored',
    file: 'queue/dist/record-transitions.js',
    find: 'member, worker, result, transaction,',
    replace: 'member, worker, result: (globalThis.firstResult ??= result), transaction,',
    expected: ['job-result-wrong'],
  },
  {
    name: 'job events: the stored state passes the event of a pinned job',
    file: 'queue/dist/state/state-writes.js',
    find: 'eventOffset: pinnedFrom',
    replace: 'eventOffset: undefined',
    expected: REPEATED_JOB,
  },
  {
    name: 'job events: a new leader applies only the last state record',
    file: 'queue/dist/state/state-recovery.js',
    find: 'mergeChanges([this.change, ...changes])',
    replace: 'changes.at(-1) ?? this.change',
    expected: REPEATED_JOB,
  },
  {
    name: 'job events: a checkpoint has only the last change',
    file: 'queue/dist/state/state-writes.js',
    find: 'const change = mergeChanges(changes);',
    replace: 'const change = changes.at(-1);',
    expected: REPEATED_JOB,
  },
  {
    name: 'job events: the first checkpoint of a leader omits what it has recovered',
    file: 'delivery/dist/share-partition/share-state-store.js',
    find: 'mergeChanges([logged, correction])',
    replace: 'correction',
    expected: REPEATED_JOB,
  },
  {
    name: 'job events: the lock of a pinned job expires',
    file: 'queue/dist/acquisition-locks.js',
    find: 'this.#pins.add(lockOrDelay);',
    replace: '{ this.#pins.add(lockOrDelay); this.#deadlines.set(String(lockOrDelay.id), deadlineMs); }',
    expected: REPEATED_JOB,
  },
  {
    name: 'job events: a worker that has lost its job commits',
    file: 'client/dist/connect/buffered-commit.js',
    find: 'consumed.acceptIn(own)',
    replace: 'consumed.acceptIn(own).catch(() => undefined)',
    expected: ['job-effect-wrong'],
  },
  {
    name: 'blocked commits: a limit of the operator fails the job',
    file: 'client/dist/connect/commit-errors.js',
    find: "'POLICY_VIOLATION',",
    replace: '',
    expected: ['succeeded-job-failed'],
  },
  {
    name: 'blocked commits: a full queue fails the job',
    file: 'client/dist/connect/commit-errors.js',
    find: 'return error.retriable ||',
    replace: "return (error.retriable && error.error !== 'THROTTLING_QUOTA_EXCEEDED') ||",
    expected: ['succeeded-job-failed'],
  },
  {
    name: 'blocked commits: a full queue waits for itself',
    file: 'queue/dist/backlog/wait-graph.js',
    find: 'return reached.has(source)',
    replace: 'return false',
    expected: ['liveness'],
  },
];

export const jobEventMutants: readonly Mutant[] = mutants.map((mutant) => ({
  ...mutant,
  clients: 'results',
}));
