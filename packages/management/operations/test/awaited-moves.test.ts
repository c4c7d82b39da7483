import { expect } from 'chai';
import type { Admin } from '@tidemark/client/admin';
import { emptyBrokers } from '../src/cluster/scaling.ts';
import { executeMoves } from '../src/moves/partition-moves.ts';

describe('a command that moves partitions', () => {
  it('waits only for the moves that its plan depends on, and names a target broker that is away', async () => {
    const moves = [
      { topic: 'own', replicas: [2, 5, 1], addingReplicas: [2], removingReplicas: [1], repairCause: '' },
      {
        topic: 'earlier',
        replicas: [3, 6, 7],
        addingReplicas: [3],
        removingReplicas: [7],
        repairCause: 'absent-broker',
      },
      {
        topic: 'later',
        replicas: [4, 1],
        addingReplicas: [4],
        removingReplicas: [1],
        repairCause: 'new-broker',
      },
    ].map((move) => ({ partition: 0, ...move }));
    const admin = {
      configs: { describeMany: () => Promise.resolve([]) },
      cluster: {
        reassignPartitions: (plan: readonly object[]) => Promise.resolve(plan),
        listPartitionReassignments: () => Promise.resolve(moves),
        describe: () => Promise.resolve({ brokers: [2, 3, 4, 5, 6, 7].map((id) => ({ id, fenced: true })) }),
      },
    } as unknown as Admin;
    const places = moves.map(({ topic }) => ({
      topic,
      partition: 0,
      replicas: [3],
      addingReplicas: topic === 'earlier' ? [3] : [],
      sizeBytes: 0,
    }));
    const interruption = new AbortController();
    const away: number[] = [];
    await executeMoves(
      admin,
      { places, plan: [{ topic: 'own', partition: 0, replicas: [2] }] },
      {
        signal: interruption.signal,
        onProgress: () => interruption.abort(),
        onBrokerAway: (id) => away.push(id),
      },
    );
    expect(away).to.deep.equal([2, 3, 5]);
  });

  it('empties a broker while a move between others is stuck', async () => {
    const stuck = { topic: 'offline', partition: 0, replicas: [1, 2], addingReplicas: [1], repairCause: '' };
    const admin = {
      configs: { alter: () => Promise.resolve() },
      topics: {
        list: () => Promise.resolve([]),
        describeMany: () => Promise.resolve([]),
        describeReplicas: () => Promise.resolve({ replicas: [] }),
      },
      cluster: {
        listPartitionReassignments: () => Promise.resolve([stuck]),
        describe: () => Promise.resolve({ brokers: [], nodes: [] }),
      },
    } as unknown as Admin;
    const { signal } = new AbortController();
    await emptyBrokers(admin, [3], { signal, brokerTimeoutMs: 1, onProgress: () => expect.fail('it waits') });
  });
});
