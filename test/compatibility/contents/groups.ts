// `__consumer_offsets` and `__transaction_state`, and the markers of transactions in a topic.
import { expect } from 'chai';
import { until } from '../../eventually.ts';
import type { Content } from '../content.ts';
import { HOUR_MS, MINUTE_MS, type FixtureNode } from '../fixture-node.ts';

const PROTOCOLS = ['classic', 'consumer'] as const;

const offsetsOf = async ({ admin }: FixtureNode, groupId: string): Promise<string[]> =>
  (await admin.groups.listOffsets(groupId)).map(({ topic, offset, metadata }) =>
    `${topic} ${offset} ${metadata}`.trim(),
  );

export const groups: Content = {
  name: 'consumer groups of both protocols, with members and offsets',
  since: '0.1.0',
  async write(node) {
    await node.admin.topics.create({ name: 'consumed', partitions: 1 });
    for (const value of ['first', 'second']) await node.plain.send({ topic: 'consumed', value });
    for (const protocol of PROTOCOLS) {
      const consumer = node.consumer(protocol, {
        'group.protocol': protocol,
        'group.instance.id': 'member',
        ...(protocol === 'classic' && { 'session.timeout.ms': 30 * MINUTE_MS }),
      });
      consumer.subscribe(['consumed']);
      await until(async () => (await consumer.poll()).length > 0);
      await consumer.commit([{ topic: 'consumed', partition: 0, offset: 1, metadata: 'note' }]);
      // A static member stays in its group.
      await consumer.close();
    }
  },
  async check(node) {
    for (const protocol of PROTOCOLS) {
      const { type, members } = await node.admin.groups.describe(protocol);
      expect([type, ...members.map((member) => member.groupInstanceId)]).to.deep.equal([protocol, 'member']);
      expect(await offsetsOf(node, protocol)).to.deep.equal(['consumed 1 note']);
    }
  },
};

export const offsets: Content = {
  name: 'the offsets of a group without members',
  since: '0.1.0',
  isInBucket: true,
  async write({ admin, plain }) {
    await admin.topics.create({ name: 'finished', partitions: 1 });
    await plain.send({ topic: 'finished', value: 'only' });
    await admin.groups.alterOffsets('idle', [
      { topic: 'finished', partition: 0, offset: 1, metadata: 'note' },
    ]);
  },
  async check(node) {
    expect(await offsetsOf(node, 'idle')).to.deep.equal(['finished 1 note']);
  },
};

const stateOf = async ({ admin }: FixtureNode, id: string) => (await admin.transactions.describe(id)).state;

export const transactions: Content = {
  name: 'committed, aborted, prepared and open transactions, with offsets',
  since: '0.1.0',
  async write(node) {
    const topic = 'transactions';
    await node.admin.topics.create({ name: topic, partitions: 1 });
    const producer = (id: string) =>
      node.producer({ 'transactional.id': id, 'transaction.timeout.ms': 12 * HOUR_MS });
    const begin = async (id: string, offset: number) => {
      const begun = producer(id);
      await begun.beginTransaction();
      await begun.send({ topic, value: id });
      await begun.sendOffsetsToTransaction(node.consumer('transactional'), [{ topic, partition: 0, offset }]);
      return begun;
    };
    await (await begin('committed', 1)).commitTransaction();
    await (await begin('aborted', 2)).abortTransaction();
    await node.plain.send({ topic, value: 'stable' });
    await producer('prepared').prepareTransaction((transaction) =>
      transaction.send({ topic, value: 'prepared' }),
    );
    await begin('open', 3);
    await node.plain.send({ topic, value: 'end' });
  },
  async check(node) {
    const states = await Promise.all(
      ['committed', 'aborted', 'prepared', 'open'].map((id) => stateOf(node, id)),
    );
    expect(states).to.deep.equal(['CompleteCommit', 'CompleteAbort', 'Prepared', 'Ongoing']);
    expect(await node.valuesUntil('transactions', 'stable')).to.deep.equal(['committed', 'stable']);
    await node.admin.transactions.commit('prepared');
    expect(await node.valuesUntil('transactions', 'prepared')).to.deep.equal([
      'committed',
      'stable',
      'prepared',
    ]);
  },
  async checkLater(node) {
    await until(async () => (await stateOf(node, 'open')) === 'CompleteAbort');
    expect(await node.valuesUntil('transactions', 'end')).to.deep.equal([
      'committed',
      'stable',
      'prepared',
      'end',
    ]);
    expect(await offsetsOf(node, 'transactional')).to.deep.equal(['transactions 1']);
  },
};
