import { expect } from 'chai';
import { nodeCodecs } from '@tidemark/compression';
import { logService, scheduleService, securityService } from '@tidemark/grpc';
import { BatchBuilder, DELAY_HEADER } from '@tidemark/record';
import { streamed } from '../../../../test/streamed-calls.ts';
import { packed } from './harness.ts';
import { SecuredBroker, type Binding, type TestCaller } from './security-harness.ts';

const DENIED = 'TOPIC_AUTHORIZATION_FAILED';
const jobs = { topic: 'jobs', partition: 0 };
const acl = (user: string, operation: Binding['operation'], resourceName = 'jobs'): Binding => ({
  resourceType: 'topic',
  resourceName,
  principal: `User:${user}`,
  operation,
});

const outcomeOf = ({
  results,
}: {
  results: readonly { error: { name: string } | null; result?: string }[];
}): string => results[0]!.error?.name ?? results[0]!.result ?? 'ok';

async function schedule(caller: TestCaller): Promise<number> {
  const records = [1, 2].map(() => ({ value: Buffer.from('later'), delayMs: 3_600_000 }));
  const { results } = await caller.call(streamed.Produce, {
    partitions: [{ ...jobs, batches: packed(...records) }],
  });
  expect(results[0]!.error).to.equal(null);
  return results[0]!.baseOffset;
}

/** The first requests can arrive before `__schedules` has the record. */
async function cancel(caller: TestCaller, offset: number): Promise<string> {
  for (;;) {
    const outcome = outcomeOf(
      await caller.call(scheduleService.CancelScheduledRecords, { records: [{ ...jobs, offset }] }),
    );
    if (outcome !== 'OFFSET_NOT_AVAILABLE') return outcome;
  }
}

async function put(caller: TestCaller, name: string, valueBytes = 1): Promise<string> {
  const records = [{ ...jobs, name, cron: '0 0 0 1 1 ? 2099', content: { value: Buffer.alloc(valueBytes) } }];
  return outcomeOf(await caller.call(scheduleService.PutRecurringRecords, { records }));
}

describe('scheduled records on a broker with users', () => {
  let secured: SecuredBroker;
  let [ann, bob, operator] = [] as unknown as [TestCaller, TestCaller, TestCaller];

  async function start(): Promise<void> {
    secured = await SecuredBroker.start({
      'offsets.topic.num.partitions': '1',
    });
    await secured.broker.createTopic('jobs', 1, { 'max.message.bytes': '10000' });
    [ann, bob, operator] = [await secured.as('ann'), await secured.as('bob'), await secured.as('operator')];
    await secured.allow(
      acl('*', 'read', '*'),
      acl('ann', 'write'),
      acl('bob', 'write'),
      acl('operator', 'delete'),
    );
  }

  const listed = async (name: string) => {
    const { results } = await secured.admin.call(scheduleService.ListRecurringRecords, {
      partitions: [jobs],
    });
    return results[0]!.records.find((each) => each.name === name)!;
  };

  before(start);
  after(() => secured.stop());

  it('can be changed only by their owner, and by a user who may delete', async () => {
    const offset = await schedule(ann);
    expect(await cancel(bob, offset + 1)).to.equal(DENIED);
    const records = [{ ...jobs, offset, deliverAtMs: 0 }];
    expect(outcomeOf(await bob.call(scheduleService.RescheduleRecords, { records }))).to.equal(DENIED);
    const { results } = await bob.call(scheduleService.ListScheduledRecords, {
      partitions: [{ ...jobs, fromOffset: offset }],
    });
    expect(results[0]!.records.map(({ owner }) => owner)).to.deep.equal(['User:ann', 'User:ann']);
    expect([await cancel(ann, offset + 1), await cancel(operator, offset)]).to.deep.equal([
      'CANCELLED',
      'CANCELLED',
    ]);
    expect([await put(ann, 'report'), await put(bob, 'report'), await put(ann, 'report', 2)]).to.deep.equal([
      'ok',
      DENIED,
      'ok',
    ]);
  });

  it('cannot be read in __schedules with a wildcard', async () => {
    await cancel(ann, await schedule(ann));
    const partition = { topic: '__schedules', partition: 0 };
    const errors = async (): Promise<readonly (string | undefined)[]> => [
      (await bob.call(streamed.Fetch, { partitions: [partition] })).results[0]!.error?.name,
      (await bob.call(logService.SearchRecords, partition)).error?.name,
    ];
    expect(await errors()).to.deep.equal([DENIED, DENIED]);
    await secured.allow(acl('bob', 'read', '__schedules'));
    expect(await errors()).to.deep.equal([undefined, undefined]);
  });

  it('are counted in the list of all topics only for users who may read them', async () => {
    await cancel(ann, await schedule(ann));
    await put(ann, 'report');
    await secured.allow({ ...acl('eve', 'read'), permission: 'deny' });
    const counts = async (caller: TestCaller, namespace = '') => {
      const list = await caller.call(scheduleService.ListSchedules, { namespace });
      return [list.recurringCount, list.waitingCount];
    };
    expect(await counts(bob)).to.not.include(0);
    expect(await counts(bob, 'shop')).to.deep.equal([0, 0]);
    expect(await counts(await secured.as('eve'))).to.deep.equal([0, 0]);
  });

  it('are listed only for their owner among users who may not read', async () => {
    const tom = await secured.as('tom');
    await secured.allow(acl('tom', 'write'), { ...acl('tom', 'read'), permission: 'deny' });
    await Promise.all([put(ann, 'report'), put(tom, 'own')]);
    const names = async (name: string): Promise<string[]> => {
      const { results } = await tom.call(scheduleService.ListRecurringRecords, { partitions: [jobs], name });
      return results[0]!.records.map((each) => each.name);
    };
    expect(await Promise.all(['', 'own', 'report'].map(names))).to.deep.equal([['own'], ['own'], []]);
  });

  it('do not recur if Produce would reject them', async () => {
    expect(await put(ann, 'large', 10_000)).to.equal('MESSAGE_TOO_LARGE');
  });

  it('count against the quota with their size before compression @extended', async () => {
    const zoe = await secured.as('zoe');
    await secured.allow(acl('zoe', 'write'));
    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { user: 'zoe' }, changes: [{ name: 'producer_byte_rate', value: 10_000 }] }],
    });
    const builder = new BatchBuilder({ capacityBytes: 1_024 });
    builder.append(Date.now(), null, Buffer.alloc(1_000_000), [
      { key: DELAY_HEADER, value: Buffer.from('3600000') },
    ]);
    const batches = Buffer.from(builder.build({ compression: 'gzip', codecs: nodeCodecs() }));
    const { results, throttleMs } = await zoe.call(streamed.Produce, {
      partitions: [{ ...jobs, batches }],
    });
    expect(results[0]!.error).to.equal(null);
    expect(throttleMs).to.be.within(40_000, 100_000);
  });

  it('do not recur after their user is deleted, even if its ACLs remain', async () => {
    const eve = await secured.as('eve');
    await secured.allow(acl('eve', 'write'));
    await put(eve, 'fee');
    expect(await listed('fee')).to.include({ owner: 'User:eve', pauseReason: '' });
    await secured.admin.call(securityService.AlterScramCredentials, {
      deletions: [{ user: 'eve', mechanism: 'SCRAM-SHA-256' }],
    });
    expect((await listed('fee')).pauseReason).to.equal(`${DENIED}: User:eve was deleted`);
    await secured.createUser('eve', 'another');
    expect((await listed('fee')).pauseReason).to.equal('');
  });
});
