import { expect } from 'chai';
import type { BrokerId, PartitionIndex } from '@tidemark/core';
import type { Partition } from '../src/partition.ts';
import { at, ReplicaNode } from './replica-node.ts';

describe('a change of the metadata', () => {
  it('reaches only the partitions that it concerns', async () => {
    const node = await ReplicaNode.start();
    const topicId = await node.createTopic('t', { partitions: 3, replicas: [1, 2] });
    const updated: number[] = [];
    for (const index of [0, 1, 2]) {
      const { leading } = node.replicas.findPartition(at('t', index)) as Partition;
      leading!.metadataChanged = () => void updated.push(index);
    }
    node.change({ type: 'partitionChange', topicId, partition: 1 as PartitionIndex, isr: [1 as BrokerId] });
    expect(updated.splice(0)).to.deep.equal([1]);
    node.change({ type: 'topicConfig', topicId, name: 'min.insync.replicas', value: '1' });
    expect(updated).to.deep.equal([0, 1, 2]);
    await node.close();
  });
});
