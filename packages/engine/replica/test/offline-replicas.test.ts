import { expect } from 'chai';
import type { ControllerCommand, MetadataRecord } from '@tidemark/controller';
import {
  topicIdFromBytes,
  type BrokerEpoch,
  type BrokerId,
  type PartitionIndex,
  type TopicId,
} from '@tidemark/core';
import { ReplicaNode, SELF } from './replica-node.ts';

const OTHER = 2 as BrokerId;
const partition = 0 as PartitionIndex;

const broker = (brokerId: BrokerId, fenced: boolean): MetadataRecord => ({
  type: 'registerBroker',
  brokerId,
  brokerEpoch: 1 as BrokerEpoch,
  incarnationId: topicIdFromBytes(new Uint8Array(16)),
  directoryId: topicIdFromBytes(new Uint8Array(16)),
  rack: '',
  endpoints: [],
  fenced,
});

/**
 * A node that must lead `t`, with another broker in the ISR, but finds the directory of another topic in
 * place of the partition.
 */
async function obstructed(): Promise<{ readonly node: ReplicaNode; readonly topicId: TopicId }> {
  const node = await ReplicaNode.start();
  node.change(broker(SELF, false), broker(OTHER, false));
  await node.clock.settle(node.disk.makeDirectory('data/t-0'));
  const file = await node.clock.settle(node.disk.open('data/t-0/partition.metadata', 'create'));
  const text = `version: 0\ntopic_id: ${topicIdFromBytes(new Uint8Array(16).fill(99))}`;
  await node.clock.settle(file.write([new TextEncoder().encode(text)], 0));
  await node.clock.settle(file.close());
  const topicId = await node.createTopic('t', { replicas: [1, 2] });
  await node.createTopic('u', { replicas: [1, 2] });
  return { node, topicId };
}

const reports = (node: ReplicaNode): readonly ControllerCommand[] =>
  node.submitted.splice(0).filter(({ type }) => type === 'reportOfflineReplicas');

describe('a replica whose log cannot be opened', () => {
  it('is reported to the controller until it cannot lead, and again when it becomes eligible', async () => {
    const { node, topicId } = await obstructed();
    expect(node.errors.join()).to.contain('belongs to the topic with id');
    await node.clock.advance(1_000);
    const own = { type: 'reportOfflineReplicas', brokerId: SELF, brokerEpoch: 1 };
    const [reported, ...others] = reports(node);
    expect(reported).to.containSubset({ ...own, partitions: [{ topicId, partition }] });
    expect(reported)
      .to.have.nested.property('partitions[0].cause')
      .that.contains('belongs to the topic with id');
    expect(others).to.deep.equal([]);
    await node.clock.advance(1_000);
    expect(reports(node), 'the report was rejected').to.have.length(1);
    node.takesReports = true;
    node.change({ type: 'partitionChange', topicId, partition, isr: [OTHER], leader: OTHER });
    await node.clock.advance(1_000);
    reports(node);
    await node.clock.advance(5_000);
    expect(reports(node)).to.deep.equal([]);
    node.change({ type: 'partitionChange', topicId, partition, isr: [OTHER], elr: [SELF] });
    await node.clock.advance(1_000);
    expect(reports(node)).to.have.length(1);
    await node.close();
  });

  it('is reported occasionally while no other broker can lead', async () => {
    const { node } = await obstructed();
    node.takesReports = true;
    node.change(broker(OTHER, true));
    await node.clock.advance(1_000);
    reports(node);
    await node.clock.advance(20_000);
    expect(reports(node).length).to.be.within(1, 3);
    node.change(broker(OTHER, false));
    await node.clock.advance(1_000);
    expect(reports(node)).to.have.length(1);
    await node.close();
  });

  for (const [error, cause] of [
    ['ENOSPC', 'the disk is full'],
    ['EACCES', 'EACCES'],
    ['EMFILE', 'EMFILE'],
  ] as const) {
    it(`is reported with its cause after ${error}, and withdrawn once it is open`, async () => {
      const node = await ReplicaNode.start();
      node.takesReports = true;
      node.change(broker(SELF, false), broker(OTHER, false));
      node.disk.inject({ operation: 'write', path: (path) => path.includes('t-0'), error });
      await node.createTopic('t', { replicas: [1, 2] });
      expect([...node.replicas.unopenedReplicas()]).to.have.length(1);
      await node.clock.advance(1_000);
      const [reported] = reports(node);
      expect(reported).to.have.nested.property('partitions[0].cause').that.contains(cause);
      node.replicas.onDiskSpaceAvailable();
      await node.clock.advance(12_000);
      expect([...node.replicas.unopenedReplicas()]).to.deep.equal([]);
      expect(reports(node).at(-1)).to.deep.include({ partitions: [] });
      await node.clock.advance(20_000);
      expect(reports(node), 'nothing more to report').to.deep.equal([]);
      await node.close();
    });
  }
});
