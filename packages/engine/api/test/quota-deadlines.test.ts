// Calls do not wait for a byte quota beyond their deadline, whichever broker leads their partition. Handlers
// do not see the deadlines of simulated calls, so their own limits apply: 30 s for jobs, 60 s for
// transactions.
import { expect } from 'chai';
import { groupService, queueService, recordService, type CallDefinition } from '@tidemark/grpc';
import { callerScenario, write, type PlainCaller } from '@tidemark/simulation/fixtures';
import { streamed } from '../../../../test/streamed-calls.ts';

const REFUSED = 'THROTTLING_QUOTA_EXCEEDED';
/** This value overdraws a quota of 1,000 bytes per second for about 80 s. */
const LARGE = 'x'.repeat(81_000);
const largeRecord = (topic: string) => ({ topic, records: [{ value: Buffer.from(LARGE) }] });

async function limit({ fixture, process }: PlainCaller, rate: number): Promise<void> {
  const quotas = { producer_byte_rate: rate, consumer_byte_rate: rate };
  await fixture.admin.security.alterQuotas({ user: process.name }, quotas);
  await fixture.pause(1_000);
}

async function expectRefusal({ fixture }: PlainCaller, outcome: Promise<string>): Promise<void> {
  const startedMs = fixture.nowMs;
  expect(await outcome).to.equal(REFUSED);
  expect(fixture.nowMs - startedMs).to.be.below(4_000);
}

describe('a throttle time beyond the deadline', () => {
  const queue = 'mails';
  const add = (ann: PlainCaller, data: string, timeoutMs = 10_000) =>
    ann.call(queueService.AddJobs, { queue, jobs: [{ data: Buffer.from(data) }] }, timeoutMs);

  callerScenario('refuses a transaction, which can be repeated later', async (ann, fixture) => {
    await limit(ann, 1_000);
    await ann.call(recordService.ProduceRecords, largeRecord('out'));
    const request = { writes: [write('out', 'a')], sequence: { transactionalId: 'ann', number: 1 } };
    await expectRefusal(ann, ann.call(recordService.CommitTransaction, request, 10_000));
    await fixture.pause(25_000);
    expect(await ann.call(recordService.CommitTransaction, request, 60_000)).to.equal('OK');
    expect(await fixture.values('out')).to.deep.equal([LARGE, 'a']);
  });

  callerScenario('refuses jobs, until a call can wait for the rest of it', async (ann, fixture) => {
    await fixture.admin.queues.create(queue, { partitions: 1 });
    await limit(ann, 1_000);
    await add(ann, LARGE);
    await expectRefusal(ann, add(ann, 'hasty'));
    await fixture.pause(60_000);
    expect(await add(ann, 'patient', 30_000)).to.equal('OK');
    expect(await fixture.values(queue)).to.deep.equal([LARGE, 'patient']);
  });

  callerScenario(
    'refuses jobs after other calls have used the quota, until it is raised',
    async (ann, fixture) => {
      await fixture.admin.queues.create(queue, { partitions: 1 });
      await limit(ann, 1_000);
      await ann.call(recordService.ProduceRecords, largeRecord(queue));
      // This call opens the stream on which the leader reports the throttle time.
      await add(ann, 'first', 2_000);
      await expectRefusal(ann, add(ann, 'hasty'));
      await limit(ann, 1e6);
      expect(await add(ann, 'raised')).to.equal('OK');
    },
  );

  callerScenario('ends a fetch of jobs in time, without jobs', async (ann, fixture) => {
    await fixture.admin.queues.create(queue, { partitions: 1 });
    // The member sends only one heartbeat.
    await fixture.configureGroup(queue, { 'share.session.timeout.ms': '60000' });
    await add(ann, LARGE);
    await add(ann, 'next');
    await limit(ann, 1_000);
    const member = { groupId: queue, memberId: 'ann' };
    /** Sends a request to all brokers, and returns the responses of the next two seconds. */
    const askAll = async <I, O>(method: CallDefinition<I, O>, request: NoInfer<I>): Promise<O[]> => {
      const responses: O[] = [];
      for (const address of fixture.network.addresses) {
        const stream = ann.process.options.transport!(address).stream(method);
        stream.on('error', () => undefined);
        stream.on('data', (response) => responses.push(response));
        stream.write(request);
      }
      await fixture.pause(2_000);
      return responses;
    };
    const fetch = async () => {
      const request = { ...member, partitions: [{ topic: queue }], maxRecords: 1, maxWaitMs: 1_500 };
      return (await askAll(streamed.ShareFetch, request)).find(({ throttleMs }) => throttleMs > 0)
        ?.results[0];
    };
    await ann.call(groupService.FindCoordinator, { groupIds: [member.groupId] });
    await fixture.pause(2_000);
    await askAll(streamed.ShareGroupHeartbeat, { ...member, subscribedTopics: { names: [queue] } });
    expect((await fetch())?.acquired).to.have.length(1);
    expect(await fetch()).to.deep.include({ error: null, acquired: [] });
  });
});
