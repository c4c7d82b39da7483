// Three brokers and a separate controller: responses and durability while brokers fail, and reassignments.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import type { Admin } from '@tidemark/client/admin';
import { TidemarkError } from '@tidemark/core';
import { eventually } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';

const ACKS = ['all', '1'] as const;
const MINIMA = [1, 2, 3] as const;
const topicOf = (minimum: number): string => `min-${minimum}`;

/** Number of system calls of all brokers that read or write files and sockets. */
function ioCalls(cluster: Cluster): number {
  const counts = [1, 2, 3].flatMap((id) => {
    const io = readFileSync(`/proc/${cluster.node(id).server.pid}/io`, 'utf8');
    return [...io.matchAll(/^sysc[rw]: (\d+)$/gm)].map(([, count]) => Number(count));
  });
  return counts.reduce((sum, count) => sum + count, 0);
}

describe('partitions with three replicas', () => {
  let cluster: Cluster;
  let admin: Admin;
  const closing: (() => Promise<unknown>)[] = [];

  before(async () => {
    const brokers = [1, 2, 3].map((id) => ({ id, roles: 'broker' as const }));
    cluster = await Cluster.start({
      nodes: [...brokers, { id: 10, roles: 'controller' }],
      settings: ONLY_KILLS_FAIL_OVER,
    });
    admin = cluster.admin(cluster.addresses(cluster.node(10)));
  });

  afterEach(async function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
    for (const close of closing.splice(0)) await close();
  });

  after(() => cluster.dispose());

  const brokers = (): readonly string[] => cluster.addresses(cluster.node(10));

  function producer(config: Readonly<Record<string, string>> = {}): Producer {
    const made = new Producer({ brokers: brokers(), config });
    closing.push(() => made.close({ timeoutMs: 0 }));
    return made;
  }

  async function isr(topic: string): Promise<string> {
    const [described] = await admin.topics.describeMany([topic]);
    return described!.partitions[0]!.inSyncReplicas.join();
  }

  async function readAll(topic: string, partition = 0): Promise<readonly string[]> {
    const reader = new Consumer({ brokers: brokers(), valueDeserializer: stringDeserializer });
    closing.push(() => reader.close());
    const [end] = await reader.endOffsets([{ topic, partition }]);
    reader.assign([{ topic, partition, position: 'start' }]);
    const values: string[] = [];
    if (end!.offset === 0) return values;
    for await (const record of reader) {
      values.push(record.value ?? '');
      if (record.offset + 1 >= end!.offset) break;
    }
    return values;
  }

  /** Sends one record. Returns 'stored' or the error. */
  async function responseOf(topic: string, acks: string, value: string): Promise<string> {
    const config = { acks, 'not.enough.replicas.timeout.ms': '0', 'linger.ms': '0' };
    const writer = producer(config);
    try {
      await writer.send({ topic, partition: 0, value });
      return 'stored';
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      return error.error;
    } finally {
      await writer.close({ timeoutMs: 0 });
    }
  }

  it('need few system calls per append @extended', async function () {
    needs(this, 'linux', process.platform === 'linux');
    const configs = { 'flush.policy': 'os' };
    await admin.topics.create({ name: 'calls', assignments: [[1, 2, 3]], configs });
    const writer = producer({ 'linger.ms': '0' });
    const send = async (records: number): Promise<void> => {
      for (let sent = 0; sent < records; sent++)
        await writer.send({ topic: 'calls', value: 'one at a time' });
    };
    await send(20);
    // Each record is appended by three brokers. The leader reads the request and two acknowledgements, and
    // writes the record, two messages to followers and the response: 7 calls. A follower needs 3. The best of
    // several rounds excludes what a busy machine adds.
    const maxCalls = 7.5;
    const perAppend: number[] = [];
    while (perAppend.length < 200 && Math.min(...perAppend) >= maxCalls) {
      const before = ioCalls(cluster);
      await send(50);
      perAppend.push((ioCalls(cluster) - before) / 50 / 3);
    }
    process.stdout.write(`      ${perAppend.map((calls) => calls.toFixed(1)).join(', ')} calls per append\n`);
    expect(Math.min(...perAppend))
      .to.be.above(0)
      .and.below(maxCalls);
  });

  it('respond according to acks and min.insync.replicas with up to two brokers down, and keep stored records', async () => {
    for (const minimum of MINIMA) {
      await admin.topics.create({
        name: topicOf(minimum),
        assignments: [[1, 2, 3]],
        configs: { 'min.insync.replicas': `${minimum}` },
      });
    }
    const stored = new Map(MINIMA.map((minimum) => [minimum, [] as string[]]));
    const responses: Record<string, string> = {};
    const send = async (down: number): Promise<void> => {
      for (const minimum of MINIMA) {
        for (const acks of ACKS) {
          const value = `${down} down, acks=${acks}`;
          const response = await responseOf(topicOf(minimum), acks, value);
          responses[`min ${minimum}, ${value}`] = response;
          if (response === 'stored') stored.get(minimum)!.push(value);
        }
      }
    };
    await send(0);
    for (const [victim, left] of [
      [3, '1,2'],
      [2, '1'],
    ] as const) {
      await cluster.node(victim).server.kill();
      for (const minimum of MINIMA) {
        await eventually(`${topicOf(minimum)} without ${victim}`, async () =>
          (await isr(topicOf(minimum))) === left ? true : undefined,
        );
      }
      await send(4 - victim);
    }
    const rejected = Object.entries(responses).filter(([, response]) => response !== 'stored');
    expect(Object.fromEntries(rejected)).to.deep.equal({
      'min 3, 1 down, acks=all': 'NOT_ENOUGH_REPLICAS',
      'min 2, 2 down, acks=all': 'NOT_ENOUGH_REPLICAS',
      'min 3, 2 down, acks=all': 'NOT_ENOUGH_REPLICAS',
    });
    await cluster.node(2).start();
    await cluster.node(3).start();
    for (const minimum of MINIMA) {
      await eventually(`all replicas of ${topicOf(minimum)} in sync`, async () =>
        (await isr(topicOf(minimum))).length === 5 ? true : undefined,
      );
      expect(await readAll(topicOf(minimum))).to.deep.equal(stored.get(minimum));
    }
  });

  it('lose, duplicate and reorder nothing when the leader is killed during a produce', async () => {
    await admin.topics.create({ name: 'orders', assignments: [[1, 2, 3]] });
    const writer = producer({ 'batch.size': '512', 'linger.ms': '1' });
    const sent: Promise<unknown>[] = [];
    const values: string[] = [];
    const send = (count: number): void => {
      for (let each = 0; each < count; each++) {
        values.push(`record ${values.length}`);
        sent.push(writer.send({ topic: 'orders', partition: 0, value: values.at(-1)! }));
      }
    };
    send(2_000);
    await Promise.all(sent.slice(0, 500));
    const killed = performance.now();
    await cluster.node(1).server.kill();
    send(2_000);
    await Promise.all(sent);
    process.stdout.write(
      `      from the kill of the leader until all was acknowledged: ${Math.round(performance.now() - killed)} ms\n`,
    );
    expect(await readAll('orders')).to.deep.equal(values);
    await cluster.node(1).start();
    await eventually('the killed broker is in sync again', async () =>
      (await isr('orders')).length === 5 ? true : undefined,
    );
    const { offsets } = await endsOf('orders');
    expect(new Set(offsets).size, `${offsets.join()}: equal log end offsets`).to.equal(1);
  });

  it('move to another broker completely, at the throttled rate @extended', async () => {
    await admin.topics.create({ name: 'large', assignments: [[1]] });
    const writer = producer();
    const value = 'x'.repeat(10_000);
    await Promise.all(
      Array.from({ length: 600 }, (_, at) =>
        writer.send({ topic: 'large', partition: 0, value: `${at} ${value}` }),
      ),
    );
    const plan = JSON.stringify({
      version: 1,
      partitions: [{ topic: 'large', partition: 0, replicas: [2] }],
    });
    const began = performance.now();
    const applied = await cluster.cli(['reassign', 'apply', '-', '--throttle', '2MiB'], plan);
    expect(applied.code, applied.stderr).to.equal(0);
    const waited = await cluster.cli(['reassign', 'status', '--wait']);
    expect(waited.code, waited.stderr).to.equal(0);
    const tookMs = performance.now() - began;
    process.stdout.write(`      6 MB moved at 2 MiB/s in ${Math.round(tookMs)} ms\n`);
    expect(tookMs).to.be.above(2_000);
    expect(await isr('large')).to.equal('2');
    expect((await readAll('large')).length).to.equal(600);
    const [described] = await admin.configs.describeMany([{ type: 'topic', name: 'large' }]);
    const left = described!.entries.filter(
      ({ name, value: text }) => name.includes('throttled') && text !== '',
    );
    expect(left, 'the throttle was removed').to.deep.equal([]);
  });

  async function endsOf(topic: string): Promise<{ readonly offsets: readonly number[] }> {
    return eventually('the log end offsets of all replicas', async () => {
      const { code, stdout } = await cluster.cli(['partition', 'explain', `${topic}:0`, '-o', 'json']);
      if (code !== 0) return undefined;
      const { replicas } = JSON.parse(stdout) as { readonly replicas: readonly { logEndOffset: number }[] };
      return { offsets: replicas.map(({ logEndOffset }) => logEndOffset) };
    });
  }
});
