import { expect } from 'chai';
import type { Owner } from '@tidemark/codec';
import {
  failure,
  OFFSETS_TOPIC,
  type BrokerId,
  type PartitionIndex,
  type TopicId,
  type TopicName,
} from '@tidemark/core';
import { InternalProducer, type InternalWrite } from '@tidemark/replica';
import { TestPolicy } from '../../coordinators/test/test-policy.ts';
import { batch, ReplicaNode, SELF } from './replica-node.ts';

const ANN: Owner = { principal: 'User:ann', host: '10.0.0.1', clientId: '' };
const partition = 0 as PartitionIndex;

describe('InternalProducer', () => {
  let node: ReplicaNode;
  let producer: InternalProducer;
  let policy: TestPolicy;
  let topicId: TopicId;
  let reads: number;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    topicId = await node.createTopic('t', { configs: { 'max.message.bytes': '200' } });
    producer = new InternalProducer({
      self: SELF,
      clock: node.clock,
      replicas: node.replicas,
      image: () => node.image,
      readBarrier: () => Promise.resolve(node.catchUp()),
      requests: { call: () => Promise.resolve(failure('NETWORK_EXCEPTION')), serve: () => undefined },
    });
    policy = new TestPolicy();
    reads = 0;
  });
  afterEach(() => node.close());

  async function write(value: string, options: Partial<InternalWrite> = {}): Promise<string> {
    const read = (): Promise<Uint8Array> => {
      reads += 1;
      return Promise.resolve(batch(value));
    };
    const outcome = await node.clock.settle(
      producer.write({ topicId, partition, owner: ANN, batch: read, ...options }),
    );
    if (outcome.type === 'rejected') return `${outcome.scope}: ${outcome.error.error}`;
    return outcome.type;
  }

  it('applies the validation of Produce, except to accepted records and added bytes', async () => {
    producer.usePolicy(policy);
    const large = 'x'.repeat(200);
    expect(await write(large)).equal('batch: MESSAGE_TOO_LARGE');
    expect(await write(large, { addedBytes: batch(large).length - 201 })).equal('batch: MESSAGE_TOO_LARGE');
    const compacted = await node.createTopic('c', { configs: { 'cleanup.policy': 'compact' } });
    expect(await write('no key', { topicId: compacted })).equal('batch: INVALID_RECORD');
    const internal = await node.createTopic(OFFSETS_TOPIC);
    expect(await write('a', { topicId: internal })).equal('destination: INVALID_TOPIC_EXCEPTION');
    expect(policy.chargedBytes).equal(0);
    expect(await write(large, { addedBytes: batch(large).length - 200 })).equal('written');
    expect(await write(large, { isAccepted: true })).equal('written');
    expect(node.replicas.partition('t', partition)!.highWatermark).equal(2);
  });

  it('applies the current permissions of the owner at both ends, and its quota', async () => {
    expect(await write('a'), 'the policy is not known yet').equal('retriable');
    producer.usePolicy(policy);
    policy.denied = ['read jobs'];
    expect(await write('a', { source: 'jobs' as TopicName })).equal(
      'destination: TOPIC_AUTHORIZATION_FAILED',
    );
    policy.denied = ['write t'];
    expect(await write('a')).equal('destination: TOPIC_AUTHORIZATION_FAILED');
    expect(reads).equal(0);
    expect(await write('a', { owner: undefined })).equal('written');
    policy.denied = [];
    policy.quotaBytes = 1;
    expect([await write('a'), await write('a')]).deep.equal(['written', 'throttled']);
    expect([policy.chargedBytes, reads]).deep.equal([batch('a').length, 2]);
  });

  it('reports a deleted topic only with current metadata, and a missing leader as retriable', async () => {
    producer.usePolicy(policy);
    for (const leader of [-1, 2] as BrokerId[]) {
      node.change({ type: 'partitionChange', topicId, partition, leader });
      expect(await write('a')).equal('retriable');
    }
    node.change({ type: 'removeTopic', topicId });
    expect(await write('a')).equal('destination: UNKNOWN_TOPIC_ID');
    node.catchUp = () => failure('REQUEST_TIMED_OUT');
    expect(await write('a')).equal('retriable');
  });
});
