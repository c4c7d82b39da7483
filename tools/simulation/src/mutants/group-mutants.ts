// Typical mistakes in group coordinators. `find` refers to the compiled files.

import type { CheckerName } from '../cluster/checkers/violations.ts';
import type { Mutant } from './mutant.ts';

/** The violations that members observe if a coordinator has lost state. */
const AMNESIA: readonly CheckerName[] = ['group-offset-lost', 'two-owners', 'stale-generation'];

export const groupMutants: readonly Mutant[] = [
  {
    name: 'commits of former members are accepted',
    file: 'group/dist/handlers/offsets.js',
    find: 'const error = group.checkMember(memberId, instanceId) ?? checkGeneration(group, generation);',
    replace: 'const error = undefined;',
    expected: AMNESIA,
  },
  {
    name: 'a commit is acknowledged before it is replicated',
    file: 'coordinators/dist/coordinator/coordinator-event-loop.js',
    find: 'this.#writes.gather(',
    replace: `this.#parked.respond(output.replies);
        this.#writes.gather(`,
    expected: [...AMNESIA, 'commit-not-replicated'],
  },
  {
    name: 'a batch of commits is acknowledged when it is appended',
    file: 'coordinators/dist/coordinator/uncommitted-writes.js',
    find: 'this.#appended.push(...this.#gathered);',
    replace: 'this.#appended.push(...this.#gathered.map((write) => ({ ...write, endOffset: 0 })));',
    withoutInvariants: true,
    expected: ['commit-not-replicated'],
  },
  {
    name: 'a coordinator accepts requests before it has loaded its partition',
    file: 'coordinators/dist/coordinator/partition-loader.js',
    find: 'while (offset < endOffset && !shouldStop()) {',
    replace: 'while (offset < 0 && !shouldStop()) {',
    expected: AMNESIA,
  },
  {
    name: 'a coordinator loads its partition from the high watermark instead of the log start offset',
    file: 'coordinators/dist/coordinator/partition-loader.js',
    find: 'let offset = log.logStartOffset;',
    replace: 'let offset = partition.highWatermark;',
    expected: AMNESIA,
  },
  {
    name: 'a new coordinator treats every topic as recreated',
    file: 'coordinators/dist/group/group-partition.js',
    find: 'topic.id !== present',
    replace: 'topic.id === present',
    expected: AMNESIA,
  },
  {
    name: 'a member gets partitions that another one has not given up yet',
    file: 'group/dist/consumer/reconciliation.js',
    find: 'const free = wanted.filter(isFree);',
    replace: 'const free = wanted;',
    expected: ['two-owners'],
    clients: 'always',
  },
];
