import { Consumer, Producer, stringDeserializer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { Channel, publicAdminService, queueService } from '@tidemark/grpc';
import { startCluster, type TestCluster } from '@tidemark/testing';
import { expect } from 'chai';
import { spawn } from 'node:child_process';
import { existsSync } from 'node:fs';
import { createInterface } from 'node:readline';
import { eventually, until } from '../../../test/eventually.ts';

const isAlive = (pid: number): boolean => {
  try {
    return process.kill(pid, 0);
  } catch {
    return false;
  }
};

describe('startCluster', () => {
  describe('with three brokers', () => {
    let cluster: TestCluster;
    let admin: Admin;
    let producer: Producer;

    before(async () => {
      cluster = await startCluster({ brokers: 3 });
      admin = new Admin({ brokers: cluster.brokers });
      producer = new Producer({ brokers: cluster.brokers });
      await admin.topics.create({ name: 'orders', partitions: 1, replicationFactor: 3 });
    });
    after(async () => {
      await producer.close();
      await admin.close();
      await cluster.stop();
    });

    const leader = async (): Promise<number> => {
      const [topic] = await admin.topics.describeMany(['orders']);
      return topic!.partitions[0]!.leaderId;
    };
    const inSync = (count: number): Promise<void> =>
      until(async () => {
        const [topic] = await admin.topics.describeMany(['orders']);
        return topic!.partitions[0]!.inSyncReplicas.length === count;
      });

    it('delivers the first record to a new group', async () => {
      await producer.send({ topic: 'orders', value: 'tea' });
      const consumer = new Consumer({
        brokers: cluster.brokers,
        groupId: 'billing',
        valueDeserializer: stringDeserializer,
        config: { 'auto.offset.reset': 'earliest' },
      });
      consumer.subscribe(['orders']);
      for await (const { value } of consumer) {
        expect(value).to.equal('tea');
        break;
      }
      await consumer.close();
    });

    const faults = {
      killed: { begin: 'kill', end: 'restart' },
      frozen: { begin: 'freeze', end: 'resume' },
      isolated: { begin: 'isolate', end: 'heal' },
    } as const;
    for (const [what, { begin, end }] of Object.entries(faults)) {
      it(`elects a new leader when the current one is ${what}, and restarts that one at the same address${what === 'killed' ? '' : ' @extended'}`, async () => {
        await inSync(3);
        const led = await leader();
        const broker = cluster.broker(led);
        const { address } = broker;
        await broker[begin]();
        await until(async () => (await leader()) !== led);
        await producer.send({ topic: 'orders', value: what });
        await broker[end]();
        await inSync(3);
        expect([broker.isRunning, broker.address]).to.deep.equal([true, address]);
      });
    }
  });

  it('also cuts the calls that brokers make to an isolated one for their clients @extended', async () => {
    const settings = { 'broker.session.timeout.ms': '600000', 'broker.unreachable.timeout.ms': '0' };
    await using cluster = await startCluster({ brokers: 3, settings });
    await using admin = new Admin({ brokers: cluster.brokers });
    await admin.topics.create({ name: 'orders', assignments: [[2]] });
    const channel = new Channel(cluster.broker(1).address);
    const describe = () => channel.unary(publicAdminService.DescribeTopic, { topic: 'orders' });
    try {
      await eventually('the offsets', async () => (await describe()).partitions[0]!.error === null);
      await cluster.broker(2).isolate();
      const { partitions } = await eventually('a description', describe);
      expect(partitions[0]).to.include({ leader: 2 }).and.to.have.nested.property('error.retriable', true);
    } finally {
      channel.close();
    }
  });

  it('rejects an invalid number of brokers and the isolation of a single broker @extended', async () => {
    const error = await startCluster({ brokers: 0 }).catch((thrown: unknown) => thrown);
    expect(String(error)).to.equal('RangeError: brokers is 0; it must be an integer from 1 to 9');
    const cluster = await startCluster();
    try {
      const refused = await cluster
        .broker(1)
        .isolate()
        .catch((thrown: unknown) => thrown);
      expect(String(refused)).to.contain('start it with brokers: 3');
      expect(() => cluster.broker(2)).to.throw(RangeError, 'brokers 1 to 1');
    } finally {
      await cluster.stop();
    }
    expect(existsSync(cluster.folder), 'the folder was removed').to.equal(false);
  });

  it('serves QueueService with a single broker, also after a restart @extended', async () => {
    await using cluster = await startCluster();
    await cluster.broker(1).restart();
    const channel = new Channel(cluster.broker(1).address);
    const request = { queue: 'mails', jobs: [{ data: Buffer.from('1') }] };
    const adding = channel.unary(queueService.AddJobs, request, { timeoutMs: 120_000 });
    expect((await adding.finally(() => channel.close())).results[0]!.error).to.equal(null);
  });

  it('reports why a broker does not start', async () => {
    const error = await startCluster({ settings: { 'no.such.setting': '1' } }).catch(
      (thrown: unknown) => thrown,
    );
    expect(String(error)).to.contain('no.such.setting');
  });

  it('stops all processes and removes all files when the test process is killed, even with a frozen broker @extended', async () => {
    const code = `
      import { startCluster } from '@tidemark/testing';
      const cluster = await startCluster();
      await cluster.broker(1).freeze();
      console.log(JSON.stringify({ pid: cluster.broker(1).pid, folder: cluster.folder }));
      setInterval(() => undefined, 1_000);`;
    const test = spawn(process.execPath, ['--input-type=module', '-e', code], {
      stdio: ['ignore', 'pipe', 'inherit'],
      cwd: import.meta.dirname,
    });
    const lines = createInterface({ input: test.stdout });
    const line = await new Promise<string>((resolve) => lines.once('line', resolve));
    const { pid, folder } = JSON.parse(line) as { readonly pid: number; readonly folder: string };
    expect([isAlive(pid), existsSync(folder)]).to.deep.equal([true, true]);
    test.kill('SIGKILL');
    await until(() => !isAlive(pid) && !existsSync(folder));
  });
});
