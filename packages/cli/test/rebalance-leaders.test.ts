// `tidemark cluster rebalance`: the plan shows every leader that changes, and nothing changes before the user
// has agreed.
import { Readable, Writable } from 'node:stream';
import { expect } from 'chai';
import type { Admin, PartitionMove } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { balanceLeaderPlan, leaderChanges } from '@tidemark/operations';
import type { CommandContext } from '../src/command-context.ts';
import { rebalanceLeaders } from '../src/commands/partition/rebalance-leaders.ts';
import type { RunMovesOptions } from '../src/commands/partition/run-moves.ts';
import { Interruption } from '../src/interruption.ts';

class Text extends Writable {
  text = '';

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}

interface PartitionRef {
  replicas: readonly number[];
  leaderId: number;
}

/** Topic `orders` on brokers 1 to 3. Elections follow the order of the replicas. */
class FakeAdmin {
  readonly calls: string[] = [];
  readonly places: readonly PartitionRef[];
  rejection: TidemarkError | undefined;
  refusals = Infinity;

  constructor(...places: readonly (readonly [leaderId: number, ...replicas: number[]])[]) {
    this.places = places.map(([leaderId, ...replicas]) => ({ leaderId, replicas }));
  }

  readonly cluster = {
    describe: (): Promise<unknown> =>
      Promise.resolve({ nodes: [1, 2, 3].map((id) => ({ id, drained: false, fenced: false })) }),
    listPartitionReassignments: (): Promise<readonly never[]> => Promise.resolve([]),
    reassignPartitions: (moves: readonly PartitionMove[]): Promise<readonly object[]> => {
      this.calls.push(`reorder ${moves.map(({ partition }) => partition).join()}`);
      for (const { partition, brokerIds } of moves) this.places[partition]!.replicas = brokerIds!;
      return Promise.resolve(moves.map(() => ({})));
    },
    electLeaders: (
      _: 'preferred',
      partitions: readonly { readonly partition: number }[],
    ): Promise<unknown> => {
      this.calls.push(`elect ${partitions.map(({ partition }) => partition).join()}`);
      const error = this.refusals-- > 0 ? this.rejection : undefined;
      if (error === undefined) {
        for (const { partition } of partitions)
          this.places[partition]!.leaderId = this.places[partition]!.replicas[0]!;
      }
      return Promise.resolve(partitions.map((each) => ({ topic: 'orders', ...each, error })));
    },
  };

  readonly topics = {
    list: (): Promise<unknown> => {
      const partitions = this.places.map((place, partition) => ({
        ...place,
        partition,
        removingReplicas: [],
      }));
      return Promise.resolve([{ name: 'orders', partitions }]);
    },
  };
}

function start(admin: FakeAdmin, options: RunMovesOptions & { readonly yes?: boolean }) {
  const [stdout, stderr] = [new Text(), new Text()];
  const context: CommandContext = {
    io: { stdin: Readable.from([]), stdout, stderr, environment: {} },
    cluster: { brokers: [], timeoutMs: 1000, patient: false, clientConfig: {} },
    output: undefined,
    progress: false,
    yes: options.yes,
    interruption: new Interruption(),
  };
  return { stdout, stderr, done: rebalanceLeaders(context, admin as unknown as Admin, options) };
}

describe('cluster rebalance --by leaders', () => {
  it('lists leaders that change through a preferred election alone', async () => {
    const admin = new FakeAdmin([3, 1, 3], [3, 2, 3], [3, 3, 1]);
    const { stdout, done } = start(admin, { dryRun: true });
    expect(await done).to.equal(true);
    expect(stdout.text)
      .to.match(/^orders:0 +3 -> 1 +1,3 +1,3$/m)
      .and.to.match(/^orders:1 +3 -> 2 /m);
    expect(stdout.text).not.to.include('orders:2');
    expect(admin.calls).to.deep.equal([]);
  });

  it('changes nothing before confirmation', async () => {
    const admin = new FakeAdmin([3, 1, 3]);
    const { stderr, done } = start(admin, {});
    const error: unknown = await done.catch((thrown: unknown) => thrown);
    expect(String(error)).to.include('confirmation needed');
    expect(stderr.text).to.include('Change 1 leader?');
    expect(admin.calls).to.deep.equal([]);
  });

  it('elects leaders after reordering the replicas, and then reports balanced leaders', async () => {
    const admin = new FakeAdmin([1, 1, 2], [1, 1, 2], [3, 1, 3]);
    expect(await start(admin, { yes: true }).done).to.equal(true);
    expect(admin.calls).to.deep.equal(['reorder 0,2', 'elect 0']);
    expect(admin.places.map(({ leaderId }) => leaderId)).to.deep.equal([2, 1, 3]);
    const again = start(admin, {});
    expect(await again.done).to.equal(true);
    expect(again.stdout.text).to.equal('');
    expect(again.stderr.text).to.equal('The leaders are already balanced.\n');
  });

  it('retries the election of a replica that is not in sync yet', async () => {
    const admin = new FakeAdmin([3, 1, 3]);
    admin.rejection = new TidemarkError('PREFERRED_LEADER_NOT_AVAILABLE');
    admin.refusals = 1;
    expect(await start(admin, { yes: true }).done).to.equal(true);
    expect(admin.calls).to.deep.equal(['elect 0', 'elect 0']);
    expect(admin.places[0]!.leaderId).to.equal(1);
  });

  it('reports rejected elections', async () => {
    const admin = new FakeAdmin([3, 1, 3]);
    admin.rejection = new TidemarkError('NOT_CONTROLLER', 'no controller');
    const { stderr, done } = start(admin, { yes: true });
    expect(await done).to.equal(false);
    expect(stderr.text).to.match(/1 of 1 leaders did not change, e\.g\. orders:0: .*no controller/);
  });

  it('moves no leaders to drained or fenced brokers', () => {
    const partitions = [0, 1, 2, 3].map((partition) => ({
      topic: 'orders',
      partition,
      replicas: [1, 2, 3],
      leaderId: 2,
    }));
    const states = {
      isDrained: (id: number) => id === 1,
      isFenced: (id: number) => id === 3,
      leaderRank: (id: number) => Number(id === 1),
    };
    const plan = balanceLeaderPlan(partitions, states);
    expect(plan).to.deep.equal([]);
    expect(leaderChanges(partitions, plan, states)).to.deep.equal([]);
  });

  it('announces no leader on an impaired broker', () => {
    const partitions = [{ topic: 'orders', partition: 0, replicas: [1, 2], leaderId: 2 }];
    const states = {
      isDrained: () => false,
      isFenced: () => false,
      leaderRank: (id: number) => (id === 1 ? 2 : 0),
    };
    expect(leaderChanges(partitions, balanceLeaderPlan(partitions, states), states)).to.deep.equal([]);
  });
});
