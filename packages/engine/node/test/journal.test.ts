// Whole nodes on simulated ports: when they begin to use the journal, and what they do if it is lost.

import { expect } from 'chai';
import { METADATA_VERSION_LEVEL, type PartitionIndex } from '@tidemark/core';
import { StartupError, withConstants } from '@tidemark/node';
import { BatchBuilder } from '@tidemark/record';
import { noClients, startCluster } from './node-cluster.ts';

const ENTRIES = 'journal/entries';
const MARKER = 'active-journal';
const TIMEOUT_MS = 5_000;
const journal = { capacityBytes: 256 * 1024, maxEntryBytes: 4096, fewLogs: 0, writesBeforeCreation: 0 };

/** A cluster whose topic `orders` has one partition, which needs all nodes in its ISR. */
async function startWithTopic(count: number, highestLevel = () => METADATA_VERSION_LEVEL) {
  const cluster = await startCluster(count, '', {
    adjust: (settings) => ({
      ...withConstants(settings, { folder: { journal } }),
      highestLevel: highestLevel(),
    }),
  });
  const { clock, machines, controller } = cluster;
  const createTopic = async (name: string): Promise<void> => {
    const configs = new Map([
      ['flush.policy', 'ack'],
      ['min.insync.replicas', `${count}`],
    ]);
    const topics = [{ name, partitionCount: 1, replicationFactor: count, assignments: [], configs }];
    const { metadata } = controller().node;
    await clock.settle(metadata.submit({ type: 'createTopics', topics, validateOnly: false }, TIMEOUT_MS));
    await clock.advance(500);
  };
  await createTopic('orders');
  const topic = () => controller().node.metadata.image.topicByName('orders')!;
  /** Enough records to create the journal and to use it. */
  const produce = async (acks: 'all' | 'leader' = 'all'): Promise<void> => {
    const { producePath } = machines[topic().partitions[0]!.leader - 1]!.node.broker!;
    const address = { topic: topic().name, topicId: topic().id, partition: 0 as PartitionIndex };
    for (let round = 0; round < 3; round++) {
      const builder = new BatchBuilder({ capacityBytes: 256 });
      builder.append(clock.wallMs(), null, new Uint8Array(10));
      const partitions = [{ address, currentLeaderEpoch: undefined, bytes: builder.build({}).slice() }];
      const { outcomes } = producePath.produce({ acks, timeoutMs: TIMEOUT_MS, partitions });
      expect((await clock.settle(outcomes))[0]!.failure).to.equal(undefined);
      await clock.advance(50);
    }
  };
  return { ...cluster, createTopic, topic, produce };
}

describe('the journal of a node', () => {
  it("has the records of partitions, but none of Raft's log", async () => {
    const { machines, createTopic, produce } = await startWithTopic(1);
    await produce();
    await createTopic('only-in-the-metadata');
    const entries = Buffer.from(machines[0]!.disk.contents().get(ENTRIES)!).toString('latin1');
    expect([entries.includes('orders-0'), entries.includes('only-in-the-metadata')]).to.deep.equal([
      true,
      false,
    ]);
  });

  it('does not keep a record with acks=1 from reaching the page cache', async () => {
    const { machines, produce } = await startWithTopic(1);
    const { disk, node } = machines[0]!;
    const { localLog } = node.broker!.replicas.partition('orders', 0 as PartitionIndex)!;
    const segmentBytes = (): number => disk.contents().get('orders-0/00000000000000000000.log')!.length;
    await produce();
    await produce();
    expect(segmentBytes()).to.be.below(localLog.sizeBytes);
    await produce('leader');
    expect(segmentBytes()).to.equal(localLog.sizeBytes);
  });

  it('is created only after meta.properties has level 5', async () => {
    let highestLevel = 4;
    const { clock, machines, createTopic, produce } = await startWithTopic(1, () => highestLevel);
    await clock.settle(machines[0]!.node.close(noClients));
    highestLevel = 5;
    machines[0] = await clock.settle(machines[0]!.startAgain());
    const { disk, node } = machines[0];
    await clock.advance(2_000);
    await produce();
    expect(disk.contents().has(ENTRIES), 'at level 4').to.equal(false);

    const path = (each: string): boolean => each.includes('meta.properties');
    disk.inject({ error: 'ENOSPC', operation: 'write', path, times: Infinity });
    const brokers = [{ brokerId: node.self, brokerEpoch: node.broker!.epoch }];
    await clock.settle(
      node.metadata.submit(
        { type: 'raiseMetadataVersion', level: 5, brokers, validateOnly: false },
        TIMEOUT_MS,
      ),
    );
    await produce();
    expect(node.metadata.image.metadataVersion).to.equal(5);
    expect(disk.contents().has(ENTRIES), 'while the file has level 4').to.equal(false);

    disk.clearFaults();
    await createTopic('another');
    await produce();
    expect(disk.contents().has(ENTRIES)).to.equal(true);
  });

  it('ends the start with the remedy if the disk becomes too full to note its loss', async () => {
    const { clock, machines, produce } = await startWithTopic(1);
    const machine = machines[0]!;
    await produce();
    await clock.settle(machine.node.close(noClients));
    await clock.settle(machine.disk.open(MARKER, 'create').then((file) => file.close()));
    const started = machine.startAgain((disk, store) => {
      const fillsAtNote = (path: string): boolean => {
        if (path.includes('lost-journal')) store.capacityBytes = 0;
        return store.capacityBytes === 0;
      };
      disk.inject({ error: 'ENOSPC', operation: 'write', path: fillsAtNote, times: Infinity });
    });
    const failure = await clock.settle(started.catch((error: unknown) => error));
    expect(failure).to.be.instanceOf(StartupError);
    expect(String(failure)).to.include('lost-journal');
  });

  for (const isLost of [true, false]) {
    it(isLost ? 'costs it its place in the ELR if it is lost' : 'keeps it in the ELR otherwise', async () => {
      const { clock, machines, controller, topic, produce } = await startWithTopic(3);
      await produce();
      const machine = machines.find((each) => each !== controller())!;
      const { self } = machine.node;
      await clock.settle(machine.node.close(noClients));
      expect(topic().partitions[0]!.elr).to.deep.equal([self]);
      // A marker without the file is what a crash and the removal of the file leave.
      if (isLost) await clock.settle(machine.disk.open(MARKER, 'create').then((file) => file.close()));
      let hasLeft = false;
      controller().node.metadata.onImage(() => {
        const { isr, elr } = topic().partitions[0]!;
        hasLeft ||= ![...isr, ...elr].includes(self);
      });
      const { disk } = await clock.settle(machine.startAgain());
      await clock.advance(2_000);
      expect(hasLeft).to.equal(isLost);
      expect(topic().partitions[0]!.isr).to.include(self);
      expect(disk.contents().has(MARKER), 'the loss is reported only once').to.equal(false);
    });
  }
});
