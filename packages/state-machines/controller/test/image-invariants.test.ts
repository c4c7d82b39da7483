import { expect } from 'chai';
import { applyRecords, checkImageInvariants, type MetadataRecord } from '@tidemark/controller';
import { TestCluster } from './cluster.ts';

function cluster3(): TestCluster {
  const cluster = TestCluster.withBrokers(3);
  cluster.create({ name: 'a', assignments: [{ partition: 0, replicas: [1, 2, 3] }] });
  return cluster;
}

/** Violations after these changes to partition 0. */
function found(cluster: TestCluster, ...changes: readonly object[]): readonly string[] {
  const topicId = cluster.image.topicByName('a')!.id;
  const records = changes.map((change) => ({ type: 'partitionChange', topicId, partition: 0, ...change }));
  const { image } = cluster;
  return checkImageInvariants(applyRecords(image, records as MetadataRecord[], image.offset + 1), image);
}

describe('image invariants', () => {
  it('hold after regular changes and for an unchanged image', () => {
    const cluster = cluster3();
    expect(checkImageInvariants(cluster.image, cluster.image)).to.deep.equal([]);
    expect(found(cluster, { isr: [1, 2] })).to.deep.equal([]);
    expect(found(cluster, { isr: [2, 3], leader: 2 })).to.deep.equal([]);
  });

  for (const [what, change, sentence] of [
    ['an ISR member that is not a replica', { isr: [1, 9] }, 'invalid ISR [1,9] for replicas [1,2,3]'],
    ['an ELR member that is not a replica', { elr: [9] }, 'invalid ELR [9]'],
    ['a replica in both ISR and ELR', { elr: [2] }, 'overlap'],
    ['a leader outside the ISR', { isr: [2, 3] }, 'leader 1 is not in the ISR'],
    ['two last known leaders', { isr: [], leader: -1, lastKnownElr: [1, 2] }, 'last known leader [1,2]'],
    ['a partition that no replica may lead', { isr: [], leader: -1 }, 'no replica can become leader'],
    ['a replica on an unknown broker', { replicas: [1, 2, 3, 9] }, 'on an unregistered broker'],
    ['a duplicate replica', { replicas: [1, 2, 3, 3] }, 'invalid replicas'],
    [
      'a removed replica without a new leader epoch',
      { replicas: [1, 2], isr: [1, 2] },
      'without a new leader epoch',
    ],
    [
      'an added replica that is not in the replica list',
      { addingReplicas: [9] },
      'invalid addingReplicas [9]',
    ],
    [
      'a replica that is both added and removed',
      { addingReplicas: [2], removingReplicas: [2] },
      'adds and removes',
    ],
    ['the removal of all replicas', { removingReplicas: [1, 2, 3] }, 'removes all'],
  ] as const) {
    it(`detect ${what}`, () => {
      expect(found(cluster3(), change).join('; ')).to.contain(`a-0: `).and.contain(sentence);
    });
  }

  it('detect a leader that was not eligible or is inactive', () => {
    const cluster = cluster3();
    cluster.fence(3);
    expect(found(cluster, { isr: [3], leader: 3 }).join())
      .to.contain('leader 3 is not active')
      .and.contain('joined');
    cluster.heartbeat(3);
    expect(found(cluster, { isr: [3], leader: 3 }).join()).to.contain('leader 3 was neither in the ISR');
    const unclean = { leader: 3, leaderRecoveryState: 'recovering' };
    expect(found(cluster, { ...unclean, isr: [3] })).to.deep.equal([]);
    expect(found(cluster, { ...unclean, isr: [3, 2] }).join()).to.contain('has other replicas');
  });

  it('detect epochs, offsets and partition counts that decrease', () => {
    const cluster = cluster3();
    const before = cluster.image;
    cluster.fence(1);
    cluster.start(1);
    cluster.must({
      type: 'createPartitions',
      topics: [{ name: 'a', totalCount: 2, assignments: [] }],
      validateOnly: false,
    });
    const backwards = checkImageInvariants(before, cluster.image).join('; ');
    expect(backwards).to.contain('the offset decreased').and.contain('broker 1: the broker epoch decreased');
    expect(backwards).to.contain('without a new partition epoch').and.contain('the leader epoch decreased');
    expect(backwards).to.contain('fewer partitions');
  });
});
