// Job IDs with ACLs and limits. `packages/engine/delivery/test/job-ids/job-ids.test.ts` tests the rest.

import { expect } from 'chai';
import { logService } from '@tidemark/grpc';
import { streamed } from '../../../../test/streamed-calls.ts';
import { packed } from './harness.ts';
import { SecuredBroker, type Binding, type TestCaller } from './security-harness.ts';

const SETTINGS = { 'share.coordinator.state.topic.num.partitions': '1' };

const acl = (user: string, operation: Binding['operation']): Binding => ({
  principal: `User:${user}`,
  operation,
  resourceType: 'topic',
  resourceName: '*',
});

async function add(caller: TestCaller, topic: string, ids: readonly string[], owner = 'User:bob') {
  const header = (key: string, value: string) => ({ key, value: Buffer.from(value) });
  const records = ids.map((id) => ({
    headers: [header('tidemark.job.id', id), header('tidemark.job.owner', owner)],
  }));
  const { results } = await caller.call(streamed.Produce, {
    partitions: [{ topic, partition: 0, batches: packed(...records) }],
  });
  return results[0]!;
}

describe('job IDs on a broker', () => {
  let secured: SecuredBroker;
  let ann: TestCaller;
  let bob: TestCaller;
  before(async () => {
    secured = await SecuredBroker.start(SETTINGS, undefined, {
      constants: { jobs: { maxIdBytes: 100_000 } },
    });
    for (const topic of ['jobs', 'a', 'b', 'c']) await secured.broker.createTopic(topic);
    [ann, bob] = [await secured.as('ann'), await secured.as('bob')];
    await secured.allow(acl('ann', 'write'), acl('bob', 'write'), acl('bob', 'read'));
  });
  after(() => secured.stop());

  it('are cancelled only by their owner, whom a client cannot choose, or with permission to delete', async () => {
    expect((await add(ann, 'jobs', ['one', 'two', 'one'])).duplicateJobs).to.deep.equal([2]);
    const cancel = async (caller: TestCaller, id: string, offset: number): Promise<string> => {
      const { results } = await caller.call(logService.CancelJobs, { jobs: [{ topic: 'jobs', id, offset }] });
      return results[0]!.error?.name ?? results[0]!.outcome;
    };
    expect(await cancel(bob, 'one', 0)).to.equal('TOPIC_AUTHORIZATION_FAILED');
    expect(await cancel(ann, 'one', 1)).to.equal('CANCEL_JOB_OUTCOME_NOT_FOUND');
    expect(await cancel(ann, 'one', 0)).to.equal('CANCEL_JOB_OUTCOME_CANCELLED');
    await secured.allow(acl('bob', 'delete'));
    expect(await cancel(bob, 'two', 1)).to.equal('CANCEL_JOB_OUTCOME_CANCELLED');
  });

  it('leave memory for other queues and other users @extended', async () => {
    const fill = async (topic: string) => {
      for (let round = 0; ; round++) {
        const { error } = await add(
          ann,
          topic,
          Array.from({ length: 10 }, (_, at) => `${round}-${at}`),
        );
        if (error !== null) return error;
      }
    };
    const error = await fill('a');
    expect(error).to.include({ name: 'THROTTLING_QUOTA_EXCEEDED', retriable: true });
    expect(error.message).to.match(/IDs of queue a take \d+ bytes.*100000 bytes for job IDs/);
    expect(await add(ann, 'a', ['0-0'])).to.deep.include({ error: null, duplicateJobs: [0] });
    expect((await fill('b')).message).to.include('queue b');
    expect((await fill('c')).message).to.include('User:ann');
    expect((await add(bob, 'c', ['own'])).error).to.equal(null);
  });

  it('are rejected if they are invalid', async () => {
    expect((await add(ann, 'jobs', [''])).error?.message).to.include('is empty');
  });
});
