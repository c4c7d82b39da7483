// Tests partition moves: progress reports and cleanup when a move succeeds, is rejected or is cancelled.
import { Readable, Writable } from 'node:stream';
import { expect } from 'chai';
import type { Admin, ConfigAlteration, PartitionMove, TopicDescription } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { beginReassignment, type SizedPartition } from '@tidemark/operations';
import type { CommandContext } from '../src/command-context.ts';
import { runMoves, type RunMovesOptions } from '../src/commands/partition/run-moves.ts';
import { Interruption } from '../src/interruption.ts';

class Text extends Writable {
  text = '';

  override _write(chunk: Buffer, _encoding: BufferEncoding, done: () => void): void {
    this.text += chunk.toString();
    done();
  }
}

/** Partition `orders:0` on brokers 1 and 2. `onMove` returns its replicas after the move, or an error. */
class FakeAdmin {
  readonly settings = new Map<string, string>();
  replicas: readonly number[] = [1, 2];
  readonly #onMove: (replicas: readonly number[]) => readonly number[] | TidemarkError;

  constructor(onMove: (replicas: readonly number[]) => readonly number[] | TidemarkError) {
    this.#onMove = onMove;
  }

  readonly cluster = {
    reassignPartitions: ([move]: readonly PartitionMove[]): Promise<unknown> => {
      const outcome = this.#onMove(move!.brokerIds!);
      if (outcome instanceof TidemarkError) return Promise.resolve([{ ...move, error: outcome }]);
      this.replicas = outcome;
      return Promise.resolve([{ ...move }]);
    },
    listPartitionReassignments: (): Promise<readonly never[]> => Promise.resolve([]),
    describe: (): Promise<unknown> =>
      Promise.resolve({ brokers: [{ id: 1 }, { id: 2 }, { id: 3 }], nodes: [] }),
  };

  readonly topics = {
    list: (): Promise<readonly Partial<TopicDescription>[]> => {
      const partitions = [
        { partition: 0, replicas: this.replicas, addingReplicas: [] },
      ] as unknown as TopicDescription['partitions'];
      return Promise.resolve([{ name: 'orders', partitions }]);
    },
    describeMany: (): Promise<readonly Partial<TopicDescription>[]> => this.topics.list(),
  };

  readonly configs = {
    describeMany: (resources: readonly { readonly name: string }[]): Promise<unknown> => {
      const entries = [...this.settings].map(([key, value]) => ({ name: key.split('/')[1], value }));
      return Promise.resolve(resources.map((resource) => ({ resource, entries })));
    },
    alterMany: (alterations: readonly ConfigAlteration[]): Promise<readonly object[]> => {
      for (const { resource, changes } of alterations) {
        for (const [name, value] of Object.entries(changes)) {
          if (value === null) this.settings.delete(`${resource.name}/${name}`);
          else this.settings.set(`${resource.name}/${name}`, value);
        }
      }
      return Promise.resolve([{}]);
    },
  };
}

describe('partition moves', () => {
  const place: SizedPartition = {
    topic: 'orders',
    partition: 0,
    replicas: [1, 2],
    addingReplicas: [],
    sizeBytes: 1,
  };

  interface Start {
    readonly yes?: boolean;
    readonly throttle?: number | undefined;
    readonly prepare?: () => Promise<void>;
    readonly to?: readonly number[];
  }

  function start(admin: FakeAdmin, { yes = true, prepare, to = [1, 3], ...given }: Start = {}) {
    const plan = [{ topic: 'orders', partition: 0, replicas: to }];
    const [stdout, stderr] = [new Text(), new Text()];
    const context: CommandContext = {
      io: { stdin: Readable.from([]), stdout, stderr, environment: {} },
      cluster: { brokers: [], timeoutMs: 1000, patient: false, clientConfig: {} },
      output: undefined,
      progress: false,
      yes,
      interruption: new Interruption(),
    };
    const options = { throttle: 1000, ...given } as RunMovesOptions;
    return { stderr, done: runMoves(context, admin as unknown as Admin, [place], plan, options, prepare) };
  }

  it('complete when the replicas have moved, and remove the throttle', async () => {
    const admin = new FakeAdmin((replicas) => replicas);
    expect(await start(admin).done).to.equal(true);
    expect(admin.settings).to.have.property('size', 0);
  });

  it('report moves that another command cancelled @extended', async () => {
    const { stderr, done } = start(new FakeAdmin(() => [1, 2]));
    expect(await done).to.equal(false);
    expect(stderr.text).to.include('1 of 1 partitions were not moved, e.g. orders:0');
  });

  it('remove the throttle if the move is rejected', async () => {
    const admin = new FakeAdmin(() => new TidemarkError('BROKER_ID_NOT_REGISTERED', 'there is no broker 3'));
    const error: unknown = await start(admin).done.catch((thrown: unknown) => thrown);
    expect(error).to.have.property('error', 'BROKER_ID_NOT_REGISTERED');
    expect(admin.settings).to.have.property('size', 0);
  });

  it('remove the throttle if `reassign apply` is rejected', async () => {
    const plan = [{ topic: 'orders', partition: 0, replicas: [1, 3] }];
    const begin = (admin: FakeAdmin) =>
      beginReassignment(admin as unknown as Admin, plan, { throttle: 1000 });
    const rejecting = new FakeAdmin(() => new TidemarkError('BROKER_ID_NOT_REGISTERED'));
    const { outcomes, throttle } = await begin(rejecting);
    expect([outcomes[0]!.error?.error, throttle]).to.deep.equal(['BROKER_ID_NOT_REGISTERED', '']);
    expect(rejecting.settings).to.have.property('size', 0);
    const accepting = new FakeAdmin((replicas) => replicas);
    expect((await begin(accepting)).throttle).to.include('throttled to 1000 bytes/s');
    expect(accepting.settings.get('3/follower.replication.throttled.rate')).to.equal('1000');
  });

  it('report a change of the replication factor', async () => {
    const { stderr, done } = start(new FakeAdmin((replicas) => replicas), { to: [1, 2, 3] });
    await done;
    expect(stderr.text).to.include('This increases the replicas of orders:0 from 2 to 3.');
    const fewer = start(new FakeAdmin((replicas) => replicas), { to: [1], yes: false });
    await fewer.done.catch(() => undefined);
    expect(fewer.stderr.text).to.match(/reduces the replicas of orders:0 from 2 to 1\.\nMove 1 partition/);
  });

  it('remove the throttle of a command that was killed', async () => {
    const throttles: number[] = [];
    const admin = new FakeAdmin((replicas) => {
      throttles.push(admin.settings.size);
      return replicas;
    });
    admin.settings.set('orders/leader.replication.throttled.replicas', '0:1');
    admin.settings.set('1/leader.replication.throttled.rate', '1000');
    expect(await start(admin, { throttle: undefined }).done).to.equal(true);
    expect(throttles).to.deep.equal([0]);
  });

  it('change nothing before confirmation', async () => {
    let isPrepared = false;
    const prepare = (): Promise<void> => {
      isPrepared = true;
      return Promise.resolve();
    };
    const error: unknown = await start(new FakeAdmin((replicas) => replicas), {
      yes: false,
      prepare,
    }).done.catch((thrown: unknown) => thrown);
    expect(String(error)).to.include('confirmation needed, but stdin is not a terminal; add -y');
    expect(isPrepared).to.equal(false);
  });
});
