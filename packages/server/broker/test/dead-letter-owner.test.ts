// The authorizer and the quotas of a broker apply to its dead letters.
// `packages/engine/delivery/test/dead-letters/dead-letters.test.ts` tests the rest.

import { expect } from 'chai';
import { adminService, groupService, logService, securityService } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { streamed } from '../../../../test/streamed-calls.ts';
import { batchOf } from './harness.ts';
import { SecuredBroker, type Binding } from './security-harness.ts';

const SETTINGS = { 'offsets.topic.num.partitions': '1', 'share.coordinator.state.topic.num.partitions': '1' };
const jobs = { topic: 'jobs', partition: 0 };
const groupId = 'workers';
const member = { groupId, memberId: 'worker' };

const acl = (
  operation: Binding['operation'],
  resourceType: Binding['resourceType'],
  resourceName: string,
): Binding => ({
  principal: 'User:ann',
  operation,
  resourceType,
  resourceName,
});

describe('the owner of a dead-letter topic', () => {
  let secured: SecuredBroker;
  before(async () => {
    secured = await SecuredBroker.start(SETTINGS);
    for (const topic of ['jobs', 'dead']) await secured.broker.createTopic(topic);
    await secured.admin.call(groupService.FindCoordinator, { groupIds: [groupId] });
  });
  after(() => secured.stop());

  const metrics = async (): Promise<string> =>
    (await fetch(`http://127.0.0.1:${secured.port('HTTP')}/metrics`)).text();

  let memberEpoch = 0;
  async function reject(): Promise<void> {
    const { admin } = secured;
    await until(async () => {
      const subscribedTopics = memberEpoch === 0 ? { names: ['jobs'] } : null;
      const joined = await admin.call(streamed.ShareGroupHeartbeat, {
        ...member,
        memberEpoch,
        subscribedTopics,
      });
      if (joined.error === null) ({ memberEpoch } = joined);
      const { results } = await admin.call(streamed.ShareFetch, { ...member, partitions: [jobs] });
      return results[0]?.acquired.length === 1;
    });
    const acknowledgements = [
      { firstOffset: 0, lastOffset: 0, types: ['SHARE_ACKNOWLEDGE_TYPE_REJECT' as const] },
    ];
    await admin.call(streamed.ShareAcknowledge, { ...member, partitions: [{ ...jobs, acknowledgements }] });
  }

  /** Waits until the dead letter is written or paused. */
  async function outcome(): Promise<string | undefined> {
    let found: string | undefined;
    await until(async () => {
      const request = { groupId, partitions: [{ ...jobs, offset: 0 }] };
      const [result] = (await secured.admin.call(logService.ShareDescribeRecords, request)).results;
      found = result!.state === 'SHARE_RECORD_STATE_PASSED' ? 'written' : result!.deadLetterError?.message;
      return found !== undefined;
    });
    return found;
  }

  it('cannot choose a topic that a dynamic default makes compacted', async () => {
    const alter = async (
      type: 'BROKER' | 'GROUP',
      name: string,
      change: { name: string; value?: string },
    ) => {
      const resources = [
        { resource: { type: `CONFIG_RESOURCE_TYPE_${type}` as const, name }, changes: [change] },
      ];
      return (await secured.admin.call(adminService.AlterConfigs, { resources })).results[0]!.error;
    };
    await alter('BROKER', '', { name: 'log.cleanup.policy', value: 'compact' });
    const error = await alter('GROUP', 'other', { name: 'errors.deadletterqueue.topic.name', value: 'dead' });
    await alter('BROKER', '', { name: 'log.cleanup.policy', value: 'delete' });
    expect(error?.message).to.include('loses dead letters');
  });

  it('must be allowed to read the source, and shares one quota between resends and dead letters', async () => {
    const ann = await secured.as('ann');
    await secured.allow(acl('all', 'group', groupId), acl('write', 'topic', 'dead'));
    const changes = [
      { name: 'errors.deadletterqueue.topic.name', value: 'dead' },
      { name: 'share.auto.offset.reset', value: 'earliest' },
    ];
    const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: groupId } as const;
    await ann.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
    const batches = batchOf(['x'.repeat(10_000)]);
    await secured.admin.call(streamed.Produce, { partitions: [{ ...jobs, batches }] });
    await reject();
    expect(await outcome()).to.equal('User:ann may not read topic jobs');
    await secured.allow(acl('read', 'topic', 'jobs'));
    await until(async () => (await outcome()) === 'written');

    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { user: 'ann' }, changes: [{ name: 'producer_byte_rate', value: 1 }] }],
    });
    const resent = await ann.call(logService.ShareRedeliver, {
      groupId,
      partitions: [{ ...jobs, offsets: [0] }],
    });
    expect(resent.results[0]!.error).to.equal(null);
    await reject();
    expect(await outcome()).to.include('producer_byte_rate');
  });

  it('shows and closes dead letters only with the matching permissions, and reports jobs as metrics', async () => {
    const bob = await secured.as('bob');
    const allow = (...args: Parameters<typeof acl>) =>
      secured.allow({ ...acl(...args), principal: 'User:bob' });
    const letters = { groupId, topic: 'dead', partition: 0 };
    const close = (mode: 'COPY' | 'DISCARD' | 'REDELIVER') =>
      bob.call(logService.CloseDeadLetters, {
        ...letters,
        mode: `DEAD_LETTER_CLOSE_MODE_${mode}`,
        targetTopic: 'jobs',
        offsets: [0],
        requestId: mode,
      });
    const errors = async (): Promise<readonly (string | undefined)[]> => {
      const responses = await Promise.all([
        bob.call(logService.CountJobs, { groupId, ...jobs }),
        bob.call(logService.ListJobs, { groupId, ...jobs, maxCount: 1 }),
        bob.call(logService.ListDeadLetters, { ...letters, maxCount: 1, includeContent: true }),
        close('COPY'),
        close('DISCARD'),
      ]);
      return responses.map(({ error }) => error?.message.replace('User:bob may not ', ''));
    };
    await allow('read', 'group', groupId);
    for (const topic of ['jobs', 'dead']) await allow('describe', 'topic', topic);
    expect(await errors()).to.deep.equal([
      undefined,
      'read topic jobs',
      'read topic dead',
      'read topic dead',
      'delete topic dead',
    ]);
    await allow('read', 'topic', 'dead');
    expect((await close('REDELIVER')).error?.message).to.equal('User:bob may not read topic jobs');
    await allow('read', 'topic', 'jobs');
    expect(await errors()).to.deep.equal([
      undefined,
      undefined,
      undefined,
      'write to topic jobs',
      'delete topic dead',
    ]);
    await allow('write', 'topic', 'jobs');
    // The record has died again, and that dead letter would make it open again.
    expect((await close('COPY')).rejection?.message).to.include('another dead letter of record 0 is paused');
    await secured.admin.call(securityService.AlterClientQuotas, {
      alterations: [{ entity: { user: 'ann' }, changes: [{ name: 'producer_byte_rate', value: 1e9 }] }],
    });
    await until(async () => (await close('COPY')).closedOffsets.includes(0));

    await until(async () => {
      const page = await metrics();
      const hasAge = /^tidemark_queue_oldest_waiting_job_age_seconds\{group="workers"\} [\d.]*[1-9]/m.test(
        page,
      );
      return hasAge && page.includes('tidemark_queue_jobs{group="workers",state="waiting"} 1\n');
    });
  });

  it('lets only users of a group add a topic to its backlog', async () => {
    const ann = await secured.as('ann');
    await secured.allow(acl('all', 'topic', 'own'), acl('read', 'group', 'joined'));
    const name = 'share.retention.groups';
    const create = (value: string) =>
      ann.call(adminService.CreateTopics, {
        topics: [{ name: 'own', partitionCount: 1, configs: { [name]: value } }],
      });
    const resource = { type: 'CONFIG_RESOURCE_TYPE_TOPIC', name: 'own' } as const;
    const alter = (value: string) =>
      ann.call(adminService.AlterConfigs, { resources: [{ resource, changes: [{ name, value }] }] });
    const responses = [
      await create('foreign'),
      await create('own'),
      await alter('own,foreign'),
      await alter('own,joined'),
    ];
    expect(
      responses.map(({ results }) => results[0]!.error?.message.includes('may not read group foreign')),
    ).to.deep.equal([true, undefined, true, undefined]);
  });

  it('reports the jobs of a queue before its first worker', async () => {
    await secured.admin.call(adminService.EnsureQueue, { queue: 'idle', partitionCount: 1 });
    const partitions = [{ topic: 'idle', partition: 0, batches: batchOf(['a', 'b']) }];
    await until(
      async () => (await secured.admin.call(streamed.Produce, { partitions })).results[0]!.error === null,
    );
    await until(async () =>
      (await metrics()).includes('tidemark_queue_jobs{group="idle",state="waiting"} 2\n'),
    );
    const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: 'idle' } as const;
    const changes = [{ name: 'share.backlog.max.records', value: '4' }];
    await secured.admin.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
    await until(async () =>
      (await metrics()).includes('tidemark_share_backlog_usage_ratio{group="idle",limit="records"} 0.5\n'),
    );
  });

  it('needs alter-configs on a topic to bind a queue that could reject its records', async () => {
    const topics = [
      { name: 'bounded', configs: { 'share.retention.groups': 'bounded' } },
      { name: 'events' },
    ];
    await secured.admin.call(adminService.CreateTopics, {
      topics: topics.map((topic) => ({ ...topic, partitionCount: 1 })),
    });
    const resource = { type: 'CONFIG_RESOURCE_TYPE_GROUP', name: 'bounded' } as const;
    const changes = [{ name: 'share.backlog.max.records', value: '1' }];
    await secured.admin.call(adminService.AlterConfigs, { resources: [{ resource, changes }] });
    const ann = await secured.as('ann');
    const request = { groupId: 'bounded', topic: 'events', requestId: 'a', bindings: [{ type: 'fanout' }] };
    const bind = async () => (await ann.call(groupService.AlterBindings, request)).error?.message;
    await secured.allow(acl('read', 'group', 'bounded'), acl('read', 'topic', 'events'));
    expect(await bind()).to.include('a user with alter-configs');
    await secured.allow(acl('alter-configs', 'topic', 'events'));
    expect(await bind()).to.equal(undefined);
  });
});
