import { expect } from 'chai';
import { applyPartitionChange, changePartition, type PartitionImage } from '@tidemark/controller';
import { topicIdFromBytes } from '@tidemark/core';

const topicId = topicIdFromBytes(new Uint8Array(16));

const start = {
  partition: 0,
  replicas: [1, 2, 3],
  isr: [1, 2, 3],
  leader: 1,
  leaderEpoch: 5,
  partitionEpoch: 9,
  elr: [],
  lastKnownElr: [],
  leaderRecoveryState: 'recovered',
  addingReplicas: [],
  removingReplicas: [],
};

interface Setting {
  readonly before?: Partial<Record<keyof PartitionImage, unknown>>;
  readonly active?: readonly number[];
  readonly drained?: readonly number[];
  readonly minInSync?: number;
  readonly unclean?: boolean;
}

/** Returns the changed fields, or undefined if there is no record. */
function change(
  wanted: object,
  { before = {}, active = [1, 2, 3], drained = [], minInSync = 2, unclean = false }: Setting = {},
) {
  const from = { ...start, ...before } as unknown as PartitionImage;
  const record = changePartition(topicId, from, wanted, {
    isActive: (id) => active.includes(id),
    leaderRank: (id) => (drained.includes(id) ? 1 : 0),
    hostOf: (id) => id,
    minInSync: (count) => Math.min(minInSync, count),
    mayElectUnclean: unclean,
  });
  if (record === undefined) return undefined;
  const after = applyPartitionChange(from, record);
  expect(after.partitionEpoch, 'incremented once per change').to.equal(from.partitionEpoch + 1);
  const differs = (key: keyof PartitionImage) => JSON.stringify(after[key]) !== JSON.stringify(from[key]);
  return Object.fromEntries(
    Object.entries(after).filter(([key]) => key !== 'partitionEpoch' && differs(key as keyof PartitionImage)),
  ) as Partial<PartitionImage>;
}

describe('leader election', () => {
  it('keeps an active leader, otherwise elects the first active in-sync replica', () => {
    expect(change({})).to.equal(undefined);
    expect(change({}, { active: [2, 3] })).to.deep.equal({ leader: 2, leaderEpoch: 6 });
    const swapped = { replicas: [3, 1, 2] };
    expect(change({}, { before: swapped, active: [2, 3] })).to.deep.equal({ leader: 3, leaderEpoch: 6 });
    expect(change({}, { before: swapped }), 'not preferred, but leading').to.equal(undefined);
  });

  it('prefers brokers that are not drained, but elects a drained one rather than none', () => {
    const preferred = { election: 'preferred' };
    expect(change({}, { drained: [1] }), 'leads until a preferred election').to.equal(undefined);
    expect(change(preferred, { drained: [1] })).to.deep.equal({ leader: 2, leaderEpoch: 6 });
    expect(change({}, { active: [2, 3], drained: [2] })).to.deep.equal({ leader: 3, leaderEpoch: 6 });
    expect(change({}, { active: [2], drained: [2] })).to.include({ leader: 2 });
    expect(change(preferred, { drained: [1, 2, 3] })).to.equal(undefined);
  });

  it('elects an eligible replica only if the ISR is empty, as the only in-sync replica (KIP-966)', () => {
    const before = { isr: [], elr: [2, 3], lastKnownElr: [1], leader: -1 };
    const elected = { leader: 3, leaderEpoch: 6, isr: [3], elr: [2], lastKnownElr: [] };
    expect(change({}, { before, active: [3] })).to.deep.equal(elected);
    const inSync = { isr: [1], elr: [2], leader: -1 };
    expect(change({}, { before: inSync, active: [2, 3] }), '1 is in sync and will return').to.equal(
      undefined,
    );
  });

  it('elects the last known leader as recovering if ISR and ELR are empty', () => {
    const before = { isr: [], elr: [], lastKnownElr: [2], leader: -1 };
    expect(change({}, { before, active: [1, 3] })).to.equal(undefined);
    expect(change({}, { before })).to.deep.equal({
      leader: 2,
      leaderEpoch: 6,
      isr: [2],
      lastKnownElr: [],
      leaderRecoveryState: 'recovering',
    });
  });

  it('elects an out-of-sync replica only if unclean election is allowed, and clears the ELR', () => {
    const before = { isr: [], elr: [1], lastKnownElr: [1], leader: -1 };
    expect(change({}, { before, active: [2, 3] })).to.equal(undefined);
    const lossy = { leader: 2, leaderEpoch: 6, isr: [2], elr: [], lastKnownElr: [] };
    const expected = { ...lossy, leaderRecoveryState: 'recovering' };
    expect(change({}, { before, active: [2, 3], unclean: true })).to.deep.equal(expected);
    expect(change({ election: 'unclean' }, { before, active: [2, 3] })).to.deep.equal(expected);
    expect(change({ election: 'preferred' }, { before, active: [2, 3] })).to.equal(undefined);
    expect(change({ election: 'unclean' }, { before })?.leader, 'eligible replicas first').to.equal(1);
    expect(change({ election: 'unclean' }, { before, active: [] }), 'no active replica').to.equal(undefined);
  });

  it('returns leadership to the preferred replica only if it is in sync and active', () => {
    const before = { leader: 2 };
    const preferred = { election: 'preferred' };
    expect(change(preferred, { before })).to.deep.equal({ leader: 1, leaderEpoch: 6 });
    expect(change(preferred, { before, active: [2, 3] })).to.equal(undefined);
    expect(change(preferred, { before: { ...before, isr: [2, 3] } })).to.equal(undefined);
  });
});

describe('the leader epoch', () => {
  it('does not change with the ISR (KAFKA-15021)', () => {
    expect(change({ isr: [1, 2] })).to.deep.equal({ isr: [1, 2] });
    expect(change({ isr: [1, 2, 3] }, { before: { isr: [1, 2] } })).to.deep.equal({ isr: [1, 2, 3] });
  });

  it('increases when the partition loses its leader', () => {
    expect(change({ isr: [] }, { active: [] })).to.deep.include({ leader: -1, leaderEpoch: 6 });
  });

  it('increases when a replica is removed, even if the leader stays (rule 18)', () => {
    const reassigned = { replicas: [1, 2, 3], removing: [3], adding: [] };
    expect(change(reassigned)).to.deep.equal({ replicas: [1, 2], isr: [1, 2], leaderEpoch: 6 });
  });
});

describe('eligible leader replicas (rule 7, KIP-966)', () => {
  it('are those that leave an ISR below min.insync.replicas', () => {
    expect(change({ isr: [1, 2] }), 'the ISR can still commit without 3').to.not.have.property('elr');
    expect(change({ isr: [1] })).to.deep.equal({ isr: [1], elr: [2, 3] });
    expect(change({ isr: [1] }, { before: { isr: [1, 2] } })).to.deep.equal({ isr: [1], elr: [2] });
  });

  it('remain while the ISR is too small, and are cleared when it is large enough', () => {
    const before = { isr: [1], elr: [2, 3] };
    const three = { before, minInSync: 3 };
    expect(change({ isr: [1, 2] }, three)).to.deep.equal({ isr: [1, 2], elr: [3] });
    expect(change({ isr: [1, 2] }, { before })).to.deep.equal({ isr: [1, 2], elr: [] });
  });

  it('include the last in-sync replica, which is remembered as the last leader', () => {
    const alone = { before: { isr: [1], elr: [2] }, active: [] };
    expect(change({ isr: [] }, alone)).to.deep.equal({
      isr: [],
      elr: [1, 2],
      lastKnownElr: [1],
      leader: -1,
      leaderEpoch: 6,
    });
  });

  it('are cleared on election if the new leader alone satisfies min.insync.replicas', () => {
    const before = { isr: [], elr: [1, 2, 3], lastKnownElr: [1], leader: -1 };
    expect(change({}, { before, minInSync: 1 })).to.deep.include({ leader: 1, isr: [1], elr: [] });
    expect(change({}, { before, minInSync: 2 })).to.deep.include({ leader: 1, isr: [1], elr: [2, 3] });
  });

  it('exclude replicas that may have lost records or were removed', () => {
    expect(change({ unclean: 2 }, { before: { isr: [1, 2] } })).to.deep.equal({ isr: [1] });
    expect(change({ unclean: 2 }, { before: { isr: [1], elr: [2] } })).to.deep.equal({ elr: [] });
    const gone = { replicas: [1, 2], isr: [1] };
    expect(change(gone)).to.deep.equal({ replicas: [1, 2], isr: [1], elr: [2], leaderEpoch: 6 });
  });
});

describe('recovery after an unclean leader election (KIP-704)', () => {
  it('ends with the first ISR that the leader proposes', () => {
    const before = { isr: [1], leaderRecoveryState: 'recovering' };
    const recovered = { leaderRecoveryState: 'recovered' };
    expect(change({ isr: [1], recovered: true }, { before, minInSync: 1 })).to.deep.equal(recovered);
    expect(change({}, { before, minInSync: 1 })).to.equal(undefined);
  });
});

describe('completing a reassignment (rule 18, KIP-455)', () => {
  it('requires all added replicas to be in sync', () => {
    const before = { replicas: [4, 5, 1, 2], isr: [1, 2], addingReplicas: [4, 5], removingReplicas: [1, 2] };
    const active = [1, 2, 3, 4, 5];
    expect(change({ isr: [1, 2, 4] }, { before, active })).to.deep.equal({ isr: [1, 2, 4] });
    expect(change({ isr: [1, 2, 4, 5] }, { before, active })).to.deep.equal({
      replicas: [4, 5],
      isr: [4, 5],
      leader: 4,
      leaderEpoch: 6,
      addingReplicas: [],
      removingReplicas: [],
    });
  });

  it('requires all remaining replicas to be in sync if there are fewer than before', () => {
    const before = { isr: [1, 3], removingReplicas: [1] };
    expect(change({}, { before }), '2 is not in sync').to.equal(undefined);
    expect(change({ isr: [1, 2, 3] }, { before })).to.deep.equal({
      replicas: [2, 3],
      isr: [2, 3],
      leader: 2,
      leaderEpoch: 6,
      removingReplicas: [],
    });
  });

  const swapping = { replicas: [1, 2, 4, 3], addingReplicas: [4], removingReplicas: [3] };

  it('keeps an in-sync replica while an unchanged one is out of sync', () => {
    const before = { ...swapping, isr: [1, 3] };
    expect(change({ isr: [1, 3, 4] }, { before, active: [1, 3, 4] })).to.deep.equal({ isr: [1, 3, 4] });
  });

  it('keeps an eligible replica too, unless the repair has given it up', () => {
    const before = { ...swapping, isr: [1], elr: [3] };
    const setting = { active: [1, 4], minInSync: 3 };
    expect(change({ isr: [1, 4] }, { ...setting, before })).to.deep.equal({ isr: [1, 4] });
    const givenUp = { ...before, repairCause: 'absent-broker' };
    expect(change({ isr: [1, 4] }, { ...setting, before: givenUp })).to.deep.include({ replicas: [1, 2, 4] });
  });

  it('ends with the election of the added replica, if no other has the records', () => {
    const before = { ...swapping, leader: -1, isr: [], elr: [4], lastKnownElr: [3] };
    expect(change({}, { before, active: [4] })).to.deep.include({ replicas: [1, 2, 4], leader: 4 });
  });

  it('does not wait for an unchanged replica if the removed one is out of sync, too', () => {
    const before = { ...swapping, isr: [1] };
    const after = change({ isr: [1, 4] }, { before, active: [1, 2, 3, 4] });
    expect(after).to.deep.equal({
      replicas: [1, 2, 4],
      isr: [1, 4],
      leaderEpoch: 6,
      addingReplicas: [],
      removingReplicas: [],
    });
  });
});
