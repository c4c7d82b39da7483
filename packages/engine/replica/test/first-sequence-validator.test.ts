// With which sequence a producer may start in a partition that does not know it.

import type { BrokerId, Offset, PartitionIndex, ProducerId, TopicId, TopicName } from '@tidemark/core';
import { BatchBuilder } from '@tidemark/record';
import { expect } from 'chai';
import { at, ReplicaNode, SELF } from './replica-node.ts';

const GAP = 'OUT_OF_ORDER_SEQUENCE_NUMBER';
const DAY_MS = 86_400_000;

function sequenced(
  baseSequence: number,
  { producerId = 7, producerEpoch = 0, valueBytes = 1 } = {},
): Uint8Array {
  const builder = new BatchBuilder({ capacityBytes: 64 });
  builder.append(1_800_000_000_000, null, new Uint8Array(valueBytes));
  return builder.build({ producerId, producerEpoch, baseSequence }).slice();
}

describe('the first batches of a producer', () => {
  let node: ReplicaNode;
  let topicId: TopicId;
  beforeEach(async () => {
    node = await ReplicaNode.start();
    node.change({ type: 'producerIds', nextProducerId: 1_000 as ProducerId });
  });
  afterEach(() => node.close());

  const create = async (): Promise<void> => {
    topicId = await node.createTopic('t', { configs: { 'max.message.bytes': '1000' } });
  };
  const lead = async (leader: number): Promise<void> => {
    node.change({
      type: 'partitionChange',
      topicId,
      partition: 0 as PartitionIndex,
      leader: leader as BrokerId,
    });
    await node.clock.advance(10);
  };
  const restart = async (): Promise<void> => {
    await node.close();
    await node.open();
  };
  const sent = async (...batch: Parameters<typeof sequenced>): Promise<string> =>
    (await node.produce('t', sequenced(...batch))).failure?.error ?? 'ok';
  /** Producer 7 writes sequence 0, and then nothing until its state has expired. */
  const expire = async (): Promise<void> => {
    await create();
    expect(await sent(0)).equal('ok');
    await node.clock.advance(DAY_MS + 600_000);
  };

  it('keep their order if the topic is created while they arrive', async () => {
    expect(await sent(0)).equal('UNKNOWN_TOPIC_OR_PARTITION');
    await create();
    expect([await sent(1), await sent(0), await sent(1)]).deep.equal([GAP, 'ok', 'ok']);
  });

  it('keep their order if this broker has never seen the first one, however long it takes', async () => {
    await create();
    await sent(0, { producerId: 8 });
    await restart();
    for (let times = 0; times < 10; times++) {
      expect(await sent(1)).equal(GAP);
      await node.clock.advance(20_000);
    }
    expect([await sent(0), await sent(1)]).deep.equal(['ok', 'ok']);
  });

  it('are reported as stored if max.message.bytes is lowered before their retry', async () => {
    await create();
    const large = { valueBytes: 500 };
    expect(await sent(0, large)).equal('ok');
    node.change({ type: 'topicConfig', topicId, name: 'max.message.bytes', value: '200' });
    expect(await sent(0, large)).equal('DUPLICATE_SEQUENCE_NUMBER');
    expect(await sent(1, large)).equal('MESSAGE_TOO_LARGE');
    expect(await sent(0, { ...large, producerEpoch: 1 })).equal('MESSAGE_TOO_LARGE');
    const partlyStored = Buffer.concat([sequenced(0, large), sequenced(1)]);
    expect((await node.produce('t', partlyStored)).failure?.error).equal('MESSAGE_TOO_LARGE');
  });

  const resent = async (sequence: number, resendAgeMs: number): Promise<string> => {
    const partitions = [{ address: at('t'), currentLeaderEpoch: undefined, bytes: sequenced(sequence) }];
    const { outcomes } = node.producePath.produce({ acks: 'all', timeoutMs: 1_000, partitions, resendAgeMs });
    const { failure, receipt } = (await node.clock.settle(outcomes))[0]!;
    return failure?.error ?? (receipt!.duplicate ? 'duplicate' : 'ok');
  };

  it('can be resent for a forgotten producer only if the first attempt is too recent to be forgotten @extended', async () => {
    await expire();
    expect([await resent(1, DAY_MS), await resent(1, 5_000)]).deep.equal(['UNKNOWN_PRODUCER_ID', 'ok']);
  });

  it('are checked for each producer of a request', async () => {
    await create();
    const outcome = async (...batches: Uint8Array[]): Promise<string | undefined> =>
      (await node.produce('t', new Uint8Array(Buffer.concat(batches)))).failure?.error;
    expect(await outcome(sequenced(0), sequenced(1, { producerId: 8 }))).equal(GAP);
    expect(await outcome(sequenced(0), sequenced(1))).equal(undefined);
  });

  it('can start anywhere if its state has expired, but not those of a new producer @extended', async () => {
    await expire();
    await node.clock.settle(
      node.replicas.deleteRecords([{ address: at('t'), beforeOffset: 1 as Offset }], 1_000),
    );
    expect(await sent(0, { producerId: 9 })).equal('ok');
    await restart();
    expect([await sent(5), await sent(5, { producerId: 8 })]).deep.equal(['ok', GAP]);
  });

  /** Applies the records that the controller writes for a deletion. */
  function deleteTopic(): void {
    const { nextProducerId, offset: imageOffset } = node.replicas.image;
    node.change(
      { type: 'removeTopic', topicId },
      { type: 'deletedTopic', name: 't' as TopicName, nextProducerId, imageOffset },
    );
  }

  it('can continue in a topic that was created again', async () => {
    await create();
    expect(await sent(0)).equal('ok');
    deleteTopic();
    expect(await sent(1)).equal('UNKNOWN_TOPIC_OR_PARTITION');
    await create();
    expect([await sent(2), await sent(1), await sent(2)]).deep.equal([GAP, 'ok', 'ok']);
    expect(await sent(1, { producerId: 1_000 }), 'a newer producer').equal(GAP);
  });

  it('can continue in a topic that was created again before a restart', async () => {
    await create();
    expect(await sent(0)).equal('ok');
    deleteTopic();
    await create();
    await restart();
    expect([await sent(1), await sent(1, { producerId: 1_000 })]).deep.equal(['ok', GAP]);
  });

  it('can continue in a topic whose deletion this process has not seen', async () => {
    const deleted = { name: 't' as TopicName, nextProducerId: 1_000 as ProducerId, imageOffset: 0 };
    node.change(
      { type: 'deletedTopic', ...deleted },
      { type: 'producerIds', nextProducerId: 2_000 as ProducerId },
    );
    await restart();
    await create();
    expect([await sent(1), await sent(1, { producerId: 1_000 })]).deep.equal(['ok', GAP]);
  });

  describe('that the partition has forgotten', () => {
    beforeEach(expire);

    it('keep their order if the first one is too large, or the broker becomes the leader', async () => {
      expect(await sent(4, { valueBytes: 2_000 })).equal('MESSAGE_TOO_LARGE');
      expect(await sent(5)).equal(GAP);
      await lead(2);
      expect(await sent(3)).equal('NOT_LEADER_OR_FOLLOWER');
      await lead(SELF);
      expect([await sent(4), await sent(3), await sent(4)]).deep.equal([GAP, 'ok', 'ok']);
    });

    it('can continue if another leader has appended the rejected one @extended', async () => {
      await lead(2);
      expect(await sent(4)).equal('NOT_LEADER_OR_FOLLOWER');
      await lead(SELF);
      for (let times = 0; times < 5; times++) expect(await sent(6)).equal(GAP);
      expect(await sent(6)).equal('ok');
    });

    it('can continue when the rejected one was abandoned @extended', async () => {
      expect(await sent(4, { valueBytes: 2_000 })).equal('MESSAGE_TOO_LARGE');
      await node.clock.advance(120_000);
      expect(await sent(6)).equal('ok');
    });
  });
});
