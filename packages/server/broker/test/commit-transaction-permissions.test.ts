// A token and a delivery ID grant nothing, so CommitTransaction authorizes everything that they name.

import { expect } from 'chai';
import { consumerToken, encodeDelivery } from '@tidemark/api';
import type { TopicId } from '@tidemark/core';
import { clusterService, recordService, securityService, transactionService } from '@tidemark/grpc';
import type { CommitTransactionRequest } from '@tidemark/messages';
import { group, GROUP, topic, TOPIC, transactionalId } from './rpc-cases.ts';
import { SecuredBroker, type TestCaller } from './security-harness.ts';

describe('the permissions of CommitTransaction', () => {
  let secured: SecuredBroker;
  let ann: TestCaller;
  before(async () => {
    secured = await SecuredBroker.start({
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
    });
    ann = await secured.as('ann');
    for (const name of ['in', 'out']) await secured.broker.createTopic(name);
  });
  afterEach(() => secured.admin.call(securityService.DeleteAcls, { filters: [{}] }));
  after(() => secured.stop());

  const writes = [{ topic: 'out', records: [{}] }];
  const commit = (request: CommitTransactionRequest): Promise<string> =>
    ann.call(recordService.CommitTransaction, request).then(() => 'committed', String);

  it('cover the group, the consumed topic, the transactional ID and the written topic', async () => {
    const { clusterId, topics } = await secured.admin.call(clusterService.GetMetadata, {
      topics: [{ name: 'in' }],
    });
    const topicId = topics[0]!.topicId as TopicId;
    const consumed = {
      resumeToken: consumerToken.encode(clusterId, {
        topics: [],
        groupId: 'step',
        instanceId: 'a',
        memberId: 'b',
        brokerId: 1,
      }),
      deliveryIds: [
        encodeDelivery({
          topicId,
          partition: 0,
          offset: 0,
          leaderEpoch: 0,
          fromOffset: 0,
          heldBytes: 0,
        }),
      ],
    };
    for (const [denied, acl] of [
      ['read group step', group('read', 'step')],
      [`read topic with ID ${topicId}`, topic('read', 'in')],
      ['write to transactional id step/in/0', { ...transactionalId('write'), resourceName: 'step/in/0' }],
      ['write to topic out', topic('write', 'out')],
    ] as const) {
      expect(await commit({ writes, consumed })).to.include(`User:ann may not ${denied}`);
      await secured.allow(acl);
    }
    expect(await commit({ writes, sequence: { transactionalId: 'other' } })).to.include('may not write');
    await secured.allow({ ...transactionalId('write'), resourceName: 'other' });
    expect(await commit({ writes, sequence: { transactionalId: 'other' } })).to.equal('committed');
  });

  it('are also needed to tell a stream of a commit', async () => {
    const request = { groupId: 'step', offsets: [{ topic: 'in' }] };
    const notify = async () => (await ann.call(transactionService.NotifyConsumer, request)).error?.name;
    expect(await notify()).to.equal(GROUP);
    await secured.allow(group('read', 'step'));
    expect(await notify()).to.equal(TOPIC);
    await secured.allow(topic('read', 'in'));
    expect(await notify()).to.equal(undefined);
  });

  it('are not checked for a request with too many items @extended', async () => {
    const deliveryIds = new Array<Uint8Array>(100_001).fill(new Uint8Array());
    expect(await commit({ consumed: { deliveryIds } })).to.include('at most 100000');
  });
});
