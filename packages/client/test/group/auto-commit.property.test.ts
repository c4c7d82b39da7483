// Property: automatic commits never exceed the records that the application has finished processing, and
// never move backwards.
import { expect } from 'chai';
import fc from 'fast-check';
import { itRepeatedly } from '../../../../test/repeated.ts';
import { quiet } from '../fakes/test-clock.ts';
import { startFixture, type Fixture } from '../fixture.ts';
import { GroupScenario } from './group-scenario.ts';

const RUNS = Number(process.env['AUTO_COMMIT_RUNS'] ?? 12);

const step = fc.oneof(
  {
    weight: 4,
    arbitrary: fc.record({ type: fc.constant('poll' as const), count: fc.integer({ min: 1, max: 7 }) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({ type: fc.constant('time' as const), ms: fc.constantFrom(1000, 5000, 9000) }),
  },
  {
    weight: 2,
    arbitrary: fc.record({
      type: fc.constant('write' as const),
      partition: fc.integer({ min: 0, max: 1 }),
      count: fc.integer({ min: 1, max: 9 }),
    }),
  },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('join' as const) }) },
  { weight: 1, arbitrary: fc.record({ type: fc.constant('coordinator' as const) }) },
);

describe('auto-commit', () => {
  let fixture: Fixture;
  let scenario: GroupScenario;
  let group = 0;
  before(async () => {
    fixture = await startFixture(2);
    scenario = new GroupScenario(fixture, 2);
  });
  after(() => fixture.stop());

  itRepeatedly('never commits beyond the processed records', RUNS, async (numRuns) => {
    await fc.assert(
      fc.asyncProperty(
        fc.array(step, { minLength: 5, maxLength: 25 }),
        fc.boolean(),
        async (steps, eager) => {
          const groupId = `g-${group++}`;
          const config = {
            'group.protocol': 'classic',
            'partition.assignment.strategy': eager ? 'range' : 'cooperative-sticky',
            'max.poll.interval.ms': 1_000_000,
          };
          const members = [scenario.member(config, { groupId })];
          members[0]!.subscribe(['orders']);
          /** By partition: the offset after the last processed record, and the records in progress. */
          const done = [0, 0];
          const inHand = new Map<number, Map<number, number>>();
          const seen = [0, 0];
          const check = (what: string): void => {
            for (const partition of [0, 1]) {
              const committed = scenario.committed(partition, groupId) ?? 0;
              expect(committed, `${what}, partition ${partition}`).to.be.at.most(done[partition]!);
              expect(committed, `${what}, partition ${partition} moved backwards`).to.be.at.least(
                seen[partition]!,
              );
              seen[partition] = committed;
            }
          };
          for (const each of steps) {
            if (each.type === 'write') {
              scenario.place(each.partition, ...Array.from({ length: each.count }, (_, at) => `v${at}`));
              await quiet(10);
            } else if (each.type === 'time') await scenario.pass(each.ms);
            else if (each.type === 'coordinator') fixture.coordinator.move(3 - fixture.coordinator.brokerId);
            else if (each.type === 'join' && members.length < 2) {
              const joined = scenario.member(config, { groupId });
              members.push(joined);
              joined.subscribe(['orders']);
            } else if (each.type === 'poll') {
              for (const [at, member] of members.entries()) {
                const mine = inHand.get(at) ?? new Map<number, number>();
                for (const [partition, next] of mine) done[partition] = Math.max(done[partition]!, next);
                mine.clear();
                inHand.set(at, mine);
                for (const { partition, offset } of await member.poll({ maxRecords: each.count })) {
                  mine.set(partition, offset + 1);
                }
                await quiet(5);
              }
            }
            check(each.type);
          }
          for (const member of members) await member.close();
          check('close');
        },
      ),
      { numRuns, endOnFailure: true },
    );
  });
});
