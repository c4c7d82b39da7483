// Mutants of the rules that random runs do not reach. Each is planted into its source file while a scripted
// test runs, and that test must fail.
import { itCatches, type MutantsByTest } from './rule-mutant-runner.ts';

const CONTROLLER = 'packages/state-machines/controller';
const REPAIR = `${CONTROLLER}/src/repair`;

const MUTANTS_BY_TEST: MutantsByTest = {
  [`${CONTROLLER}/test/replica-repair.test.ts`]: [
    {
      name: 'the repair ignores disk space',
      file: `${CONTROLLER}/src/brokers/fitness.ts`,
      find: 'room.freeBytes < room.neededBytes',
      replace: 'false',
      title: 'skips brokers',
    },
    {
      name: 'the repair ignores memory',
      file: `${CONTROLLER}/src/brokers/fitness.ts`,
      find: 'room?.hasMemory === false',
      replace: 'false',
      title: 'skips brokers',
    },
    {
      name: 'the repair ignores a drain',
      file: `${CONTROLLER}/src/brokers/fitness.ts`,
      find: 'image.isDrained(id)',
      replace: 'false',
      title: 'skips brokers',
    },
    {
      name: 'the repair ignores racks',
      file: `${REPAIR}/repair-round.ts`,
      find: '[id, rack]',
      replace: "[id, '']",
      title: 'stays in the rack',
    },
    {
      name: 'the repair overrides a move by hand',
      file: `${REPAIR}/missing-replicas.ts`,
      find: 'if (isReassigning(partition))',
      replace: 'if (partition.repairCause)',
      title: 'leaves the move of an operator',
    },
    {
      name: 'the repair goes on without half of the brokers',
      file: `${REPAIR}/missing-replicas.ts`,
      find: 'away.length >= round.active.length',
      replace: 'false',
      title: 'stops while half',
    },
    {
      name: 'the repair forgets earlier crashes',
      file: `${REPAIR}/absences.ts`,
      find: 'back?.awayMs ?? 0',
      replace: '0',
      title: 'adds up the absences',
    },
    {
      name: 'the repair replaces an in-sync replica',
      file: `${REPAIR}/absences.ts`,
      find: 'if (isInSync) return undefined;',
      replace: '',
      title: 'relieves a full disk',
    },
    {
      name: 'the repair waits the whole delay for the target of a copy',
      file: `${REPAIR}/replica-repair.ts`,
      find: 'gone.includes(brokerId)',
      replace: 'false',
      title: 'waits two minutes',
    },
  ],
  'tools/simulation/test/whole-cluster/replica-repair.test.ts': [
    {
      name: 'a returning broker trusts a dead replica',
      file: 'packages/engine/replica/src/retired-logs.ts',
      find: '+ IN_SYNC_DOUBT_MS',
      replace: '',
      title: 'even before that is fenced',
    },
    {
      name: 'a retired log is deleted as soon as there is a leader',
      file: `${CONTROLLER}/src/partitions/durable-copies.ts`,
      find: 'drop.isDiskFull ? 1 : establishedReplicaCount(partition)',
      replace: '1',
      title: 'even before that is fenced',
    },
    {
      name: 'a leader mistakes new records for the records that it has lost',
      file: 'packages/engine/replica/src/replication/record-checks.ts',
      find: 'found.log.endOffsetForEpoch(epoch)?.endOffset ?? 0',
      replace: 'found.log.logEndOffset',
      title: 'sets its copy aside',
    },
  ],
  [`${CONTROLLER}/test/cut-links.test.ts`]: [
    {
      name: 'a link is trusted as soon as it works',
      file: `${CONTROLLER}/src/brokers/cut-links.ts`,
      find: 'nowMs - lastMs >= holdMs',
      replace: 'nowMs - lastMs >= timeoutMs',
      title: 'until they have worked',
    },
  ],
  'tools/simulation/test/whole-cluster/cut-links.test.ts': [
    {
      name: 'both ends of a cut link keep leading',
      file: `${CONTROLLER}/src/image/metadata-image.ts`,
      find: 'yields ? 2 : 0',
      replace: '0',
      title: 'if the third broker is full',
    },
  ],
  'packages/state-machines/replication/test/follower-pace.test.ts': [
    {
      name: 'equal load shrinks the ISR',
      file: 'packages/state-machines/replication/src/follower-pace.ts',
      find: 'isSteady && lagMs * FASTER_FACTOR <= slowMs',
      replace: 'true',
      title: 'not much faster',
    },
  ],
  'packages/engine/node/test/wrong-clocks.test.ts': [
    {
      name: 'a single node deletes after a jump of its clock',
      file: 'packages/engine/node/src/clock/cluster-clock.ts',
      find: 'originMs: hostMs - nowMs });',
      replace: 'originMs: hostMs - nowMs }, []);',
      title: 'on a single node',
    },
  ],
  'packages/engine/node/test/clock-jump.test.ts': [
    {
      name: 'a jump of the clocks ends the sessions of transactional IDs',
      file: 'packages/engine/coordinators/src/state/state-limiter.ts',
      find: 'confirmedTime(clock, clock.wallMs(), updateTimestampMs)',
      replace: 'clock.wallMs()',
      title: 'in a full namespace',
    },
  ],
  'packages/engine/delivery/test/job-events/event-log-session.test.ts': [
    {
      name: 'an append of job events with an unknown outcome is repeated',
      file: 'packages/engine/delivery/src/job-events/event-log-session.ts',
      find: 'if (stored !== undefined)',
      replace: 'if (false)',
      title: 'whose response is lost',
    },
  ],
  'packages/engine/log/test/compaction.test.ts': [
    {
      name: 'a jump of the clocks lets compaction remove record IDs',
      file: 'packages/engine/log/src/compaction/held-record-ids.ts',
      find: 'skippedSince(clock, segment.writtenMs)',
      replace: '0',
      title: 'skipped time',
    },
  ],
  'packages/engine/log/test/disk-space.test.ts': [
    {
      name: 'compaction uses the headroom of a disk',
      file: 'packages/engine/log/src/compaction/cleaned-segment.ts',
      find: 'this.#context.space.chargeSpare',
      replace: 'void',
      title: 'gives compaction at most',
    },
  ],
};

describe('a test fails @extended', () => itCatches(MUTANTS_BY_TEST));
