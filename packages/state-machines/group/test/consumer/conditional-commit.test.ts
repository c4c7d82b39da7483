import type { PartitionIndex } from '@tidemark/core';
import { expect } from 'chai';
import { ConsumerScenario, groupId } from './consumer-scenario.ts';
import { topicIdOf } from './topics.ts';

const orders = { topic: 'orders', topicId: topicIdOf('orders'), partition: 0 as PartitionIndex };

describe('a conditional offset commit', () => {
  let scenario: ConsumerScenario;
  let epoch: number;

  beforeEach(() => {
    scenario = new ConsumerScenario({ orders: { partitions: 1 } });
    const joined = scenario.beat('a', 0, { instance: 'step' });
    scenario.advance(5_000);
    epoch = parseInt(scenario.responseText(joined), 10);
  });

  function commit(offset: object, fields: object): string {
    const offsets = [{ ...orders, leaderEpoch: -1, metadata: '', ...offset }];
    const member = { memberId: 'a', instanceId: 'step', generation: epoch };
    const response = scenario.respond(
      scenario.send({ type: 'commitOffsets', offsets, ...member, ...fields }),
    )!;
    return response.ok ? 'ok' : response.error;
  }

  const commitIf = (min: number, max: number, producerId: number, member = {}): string =>
    commit(
      { offset: max + 1, expected: { min, max } },
      { producer: { producerId, producerEpoch: 0 }, generation: 0, ...member },
    );

  function end(producerId: number, commit: boolean): void {
    scenario.send({
      type: 'endTransaction',
      groupId: '',
      producerId,
      producerEpoch: 1,
      raisesEpoch: true,
      commit,
      maxBytes: 10_000,
    });
  }

  it('must continue the offset of the group, and waits for other transactions', () => {
    commit({ offset: 5 }, {});
    expect(commitIf(4, 4, 1)).to.equal('INVALID_RECORD_STATE');
    expect(commitIf(6, 6, 1)).to.equal('OFFSET_NOT_AVAILABLE');
    expect([commitIf(4, 7, 1), commitIf(4, 7, 1)]).to.deep.equal(['ok', 'ok']);
    scenario.failOver();
    expect(commitIf(4, 7, 2)).to.equal('UNSTABLE_OFFSET_COMMIT');
    end(1, false);
    expect(commitIf(4, 7, 2)).to.equal('ok');
    end(2, true);
    expect(commitIf(4, 7, 3)).to.equal('INVALID_RECORD_STATE');
  });

  it('is accepted only from the owner of the partition, in any epoch', () => {
    scenario.beat('b', 0, { instance: 'other' });
    expect(commitIf(-1, 0, 1, { memberId: 'b', instanceId: 'other' })).to.equal('FENCED_MEMBER_EPOCH');
    expect(commitIf(-1, 0, 1, { memberId: 'replaced' })).to.equal('FENCED_INSTANCE_ID');
    expect(commitIf(-1, 0, 1, { groupId: 'missing', generation: -1 })).to.equal('UNKNOWN_MEMBER_ID');
    expect(commitIf(-1, 0, 1)).to.equal('ok');
  });

  it('does not replace the metadata that a later commit has stored with the same offset', () => {
    expect(commitIf(-1, 5, 1)).to.equal('ok');
    commit({ offset: 6, metadata: 'note' }, { isForwardOnly: true });
    end(1, true);
    expect(scenario.coordinator.shard.fetchOffsets(groupId, [orders])).to.have.nested.property(
      'offsets[0].committed.metadata',
      'note',
    );
  });

  it('is not undone by a late forward-only commit', () => {
    const commitLate = () => expect(commit({ offset: 5 }, { isForwardOnly: true })).to.equal('ok');
    commitLate();
    expect(commitIf(5, 5, 1)).to.equal('ok');
    commitLate();
    end(1, true);
    commitLate();
    expect(scenario.coordinator.shard.fetchOffsets(groupId, [orders])).to.have.nested.property(
      'offsets[0].committed.offset',
      6,
    );
  });
});
