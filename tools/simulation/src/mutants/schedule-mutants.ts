// Typical mistakes with scheduled records, which production clients must find. `find` refers to the compiled
// files.
//
// A delivery that is sent before it is stored is missing here, because the next coordinator repeats it with
// the same sequence, and clients hardly ever see a difference. The tests of `ScheduleShard` find this
// mistake.

import type { Mutant } from './mutant.ts';

const mutants: readonly Omit<Mutant, 'clients'>[] = [
  {
    name: 'a new coordinator does not repeat the delivery of its predecessor',
    file: 'schedule/dist/schedule-shard.js',
    find: 'for (const state of this.#state.destinations)\n            this.#deliver(state);',
    replace: '',
    expected: ['liveness'],
  },
  {
    name: 'a new leader sends scheduled records again',
    file: 'schedule/dist/schedule-decision.js',
    find: 'if (!isPositionAfter(source, accepted))\n            continue;',
    replace: '',
    expected: ['scheduled-twice'],
  },
  {
    name: 'a new leader forgets the scheduled records of its predecessor',
    file: 'coordinators/dist/schedule/partition-schedule-forwarder.js',
    find: 'await this.#resume();',
    replace:
      'if (partition.leaderEpoch > 0) this.#from = partition.highWatermark; else await this.#resume();',
    expected: ['liveness'],
  },
  {
    name: 'records of aborted transactions are delivered',
    file: 'coordinators/dist/schedule/partition-schedule-forwarder.js',
    find: 'if (isAborted)',
    replace: 'if (false)',
    expected: ['scheduled-twice'],
  },
  {
    name: 'records are delivered when their delivery is stored, before they are due',
    file: 'coordinators/dist/schedule/coordinated-schedules.js',
    find: 'if (earlyMs > 0)',
    replace: 'if (false)',
    expected: ['scheduled-early'],
  },
  {
    name: 'a delivery has no sequence',
    file: 'schedule/dist/staged-records.js',
    find: 'return builder.build({ producerId, producerEpoch, baseSequence });',
    replace: 'return builder.build();',
    expected: ['scheduled-twice'],
  },
  {
    name: 'a cancelled record is delivered',
    file: 'schedule/dist/schedule-state.js',
    find: "before = waiting.remove(offset);\n        if (record.type === 'cancelled')",
    replace:
      "before = record.type === 'cancelled' ? undefined : waiting.remove(offset);\n        if (record.type === 'cancelled')",
    expected: ['scheduled-twice'],
  },
  {
    name: 'retention does not wait for scheduled records',
    file: 'coordinators/dist/schedule/schedule-forwarder.js',
    find: 'const acceptedEnd = this.#led.get(partition)?.acceptedEnd ?? 0;',
    replace: 'const acceptedEnd = this.#led.has(partition) ? partition.log.logEndOffset : 0;',
    expected: ['liveness'],
    profile: 'clients',
    seeds: 30,
  },
  {
    name: 'only the leader keeps scheduled records',
    file: 'coordinators/dist/schedule/schedule-forwarder.js',
    find: 'if (isInternalTopic(partition.topic))',
    replace: 'if (isInternalTopic(partition.topic) || !partition.isLeader)',
    expected: ['liveness'],
    profile: 'clients',
  },
  {
    name: 'declaring a recurring record drops the time that is due',
    file: 'schedule/dist/recurring-decision.js',
    find: 'const dueMs = known !== undefined && known.dueMs <= timestampMs ? known.dueMs : next.dueMs;',
    replace: 'const { dueMs } = CronSchedule.parse(expression, timeZone, timestampMs);',
    expected: ['recurring-time-skipped'],
    profile: 'clients',
    // Few seeds change the record between its time and the start of its delivery.
    seeds: 200,
  },
];

export const scheduleMutants: readonly Mutant[] = mutants.map((mutant) => ({ ...mutant, clients: 'later' }));
