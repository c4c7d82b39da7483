import { spawn, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { status, type ServiceError } from '@grpc/grpc-js';
import { expect } from 'chai';
import { NodeDisk, startBroker, StartupError } from '@tidemark/broker';
import { DiskError, type Disk } from '@tidemark/core';
import { healthService, logService } from '@tidemark/grpc';
import { batchOf, silent, temporaryFolder, testConfig, TestBroker } from './harness.ts';

const errorOf = async (folder: string, settings: Readonly<Record<string, string>> = {}): Promise<string> => {
  try {
    const broker = await startBroker({ config: testConfig(folder, settings), log: silent });
    await broker.close(0);
  } catch (error) {
    if (error instanceof StartupError) return error.message;
    throw error;
  }
  return 'no error';
};

describe('broker lifecycle', () => {
  it('keeps its IDs, topics, records and configs across a clean restart', async () => {
    const first = await TestBroker.start();
    const { topicId } = await first.createTopic('kept', 2, { 'retention.ms': '12345' });
    await first.produce({ topic: 'kept', partition: 1, batches: batchOf(['a', 'b']) });
    const { clusterId } = first.broker;
    const { leaderEpoch } = await first.fetch({ topic: 'kept', partition: 1 });
    await first.stop(true);
    const second = await TestBroker.start({}, first.folder);
    try {
      expect(second.broker.clusterId).to.equal(clusterId);
      const fetched = await second.fetch({ topicId, partition: 1 });
      expect(fetched).to.deep.include({ error: null, highWatermark: 2 });
      // A restarted broker leads in a new leader epoch.
      expect(fetched.leaderEpoch).to.be.above(leaderEpoch);
      const receipt = await second.produce({ topic: 'kept', partition: 1, batches: batchOf(['c']) });
      expect(receipt.baseOffset).to.equal(2);
      expect(await second.endOffset({ topic: 'kept' })).to.include({ error: null, offset: 0 });
      const stale = await second.fetch({ topic: 'kept', partition: 1, currentLeaderEpoch: leaderEpoch });
      expect(stale.error?.name).to.equal('FENCED_LEADER_EPOCH');
      expect(stale.currentLeader?.leaderId).to.equal(1);
    } finally {
      await second.stop();
    }
  });

  it('refuses to start if a port is in use, without creating the log directory', async () => {
    const running = await TestBroker.start();
    const folder = temporaryFolder();
    try {
      const line = await errorOf(join(folder, 'data'), {
        listeners: `CLIENT://127.0.0.1:${running.port},HTTP://127.0.0.1:0`,
      });
      expect(line).to.match(/CLIENT 127\.0\.0\.1:\d+: the port is in use; stop the process that uses it/);
      expect(existsSync(join(folder, 'data'))).to.equal(false);
    } finally {
      await running.stop();
      rmSync(folder, { recursive: true });
    }
  });

  it('refuses to start if another process uses the log directory', async () => {
    const running = await TestBroker.start();
    try {
      expect(await errorOf(running.folder)).to.contain('is in use by another process');
      // The process that holds the lock is not affected.
      expect((await running.createTopic('still')).error).to.equal(null);
    } finally {
      await running.stop();
    }
  });

  it('refuses to start with a log directory of another node or cluster, or without metadata', async () => {
    const first = await TestBroker.start();
    await first.createTopic('data');
    await first.stop(true);
    try {
      const before = readFileSync(join(first.folder, 'meta.properties'), 'utf8');
      expect(await errorOf(first.folder, { 'node.id': '7' })).to.match(
        /node\.id is 7, but .* belongs to node 1/,
      );
      expect(await errorOf(first.folder, { 'cluster.id': 'x' })).to.match(
        /cluster\.id is x, but .* belongs to/,
      );
      rmSync(join(first.folder, '__cluster_metadata-0'), { recursive: true });
      expect(await errorOf(first.folder)).to.contain('has partitions (data-0');
      expect(readFileSync(join(first.folder, 'meta.properties'), 'utf8')).to.equal(before);
      expect(readdirSync(first.folder)).to.include('data-0');
    } finally {
      rmSync(first.folder, { recursive: true });
    }
  });

  it('gets a new directory ID if only meta.properties is left @extended', async () => {
    const first = await TestBroker.start();
    const { clusterId } = first.broker;
    const identity = (): string => readFileSync(join(first.folder, 'meta.properties'), 'utf8');
    const before = identity();
    await first.stop(true);
    for (const name of readdirSync(first.folder)) {
      if (name !== 'meta.properties') rmSync(join(first.folder, name), { recursive: true });
    }
    const second = await TestBroker.start({}, first.folder);
    try {
      expect(second.broker.clusterId).to.equal(clusterId);
      const ids = [before, identity()].map((text) => /^directory\.id=(.+)$/m.exec(text)![1]);
      expect(ids[0]).to.not.equal(ids[1]);
    } finally {
      await second.stop();
    }
  });

  it('keeps folders that it has not created', async () => {
    const first = await TestBroker.start();
    await first.createTopic('live');
    await first.stop(true);
    const { mkdirSync } = await import('node:fs');
    mkdirSync(join(first.folder, 'backup-0'));
    const second = await TestBroker.start({}, first.folder);
    try {
      const names = readdirSync(first.folder);
      expect(names).to.include('live-0');
      expect(names).to.include('backup-0');
    } finally {
      await second.stop();
    }
  });

  it('responds to pending requests and ends streams at shutdown', async () => {
    const running = await TestBroker.start();
    await running.createTopic('t');
    const poll = running.fetch({ topic: 't' }, { maxWaitMs: 60_000, minBytes: 1 });
    const stream = running.produceStream();
    stream.send({ correlationId: 1, request: { partitions: [{ topic: 't', batches: batchOf(['x']) }] } });
    expect((await stream.next())?.correlationId).to.equal(1);
    const pushes = running.fetchStream();
    pushes.send({ add: [{ topic: 't' }], creditBytes: 1 });
    expect((await pushes.next())?.results).to.have.length(1);
    await poll;
    const waiting = running.fetch({ topic: 't', fetchOffset: 1 }, { maxWaitMs: 60_000, minBytes: 1 });
    const codeOf = (call: Promise<unknown>): Promise<number> =>
      call.then(
        () => status.OK,
        (error: unknown) => (error as ServiceError).code,
      );
    const ends = Promise.all([codeOf(stream.next()), codeOf(pushes.next())]);
    // Ensures that the long poll has reached the server before the shutdown begins.
    await running.produce({ topic: 't', batches: batchOf(['y']) }, { acks: 'ACKS_ALL' });
    await waiting;
    const last = running.fetch({ topic: 't', fetchOffset: 2 }, { maxWaitMs: 60_000, minBytes: 1 });
    await running.call(logService.ListOffsets, { partitions: [{ topic: 't', timestampMs: -1 }] });
    await running.broker.close(5_000);
    expect(await ends).to.deep.equal([status.UNAVAILABLE, status.UNAVAILABLE]);
    expect((await last).error?.retriable).to.equal(true);
    await running.stop();
  });

  it('rejects writes after a failed fsync, reports the failure, and keeps acknowledged records', async () => {
    const folder = temporaryFolder();
    let failing = false;
    const failingDisk = (root: string): Disk => {
      const disk = new NodeDisk(root);
      return new Proxy(disk, {
        get: (target, name) => {
          if (name === 'open') {
            return async (path: string, mode: Parameters<Disk['open']>[1]) => {
              const file = await target.open(path, mode);
              const sync = file.sync.bind(file);
              file.sync = () => (failing ? Promise.reject(new DiskError('EIO', path, 'sync')) : sync());
              return file;
            };
          }
          const value: unknown = Reflect.get(target, name);
          return typeof value === 'function' ? (value.bind(target) as unknown) : value;
        },
      });
    };
    const running = await TestBroker.start({}, folder, { diskAt: failingDisk });
    await running.createTopic('t');
    await running.produce({ topic: 't', batches: batchOf(['kept']) });
    failing = true;
    const lost = await running.produce({ topic: 't', batches: batchOf(['lost']) });
    expect(lost.error?.name).to.equal('KAFKA_STORAGE_ERROR');
    expect(await running.broker.failed).to.be.instanceOf(DiskError);
    const rejected = await running.produce({ topic: 't', batches: batchOf(['refused']) });
    expect(rejected.error?.name).to.equal('KAFKA_STORAGE_ERROR');
    await running.stop(true);
    expect(readdirSync(folder)).to.not.include('.clean-shutdown');
    const second = await TestBroker.start({}, folder);
    try {
      expect((await second.fetch({ topic: 't' })).highWatermark).to.be.at.least(1);
    } finally {
      await second.stop();
    }
  });

  it('reports readiness over HTTP and gRPC, and serves metrics', async () => {
    const running = await TestBroker.start();
    try {
      await running.createTopic('seen', 2);
      await running.produce({ topic: 'seen', batches: batchOf(['x']) });
      const http = `http://127.0.0.1:${running.broker.ports.get('HTTP')}`;
      expect((await globalThis.fetch(`${http}/healthz`)).status).to.equal(200);
      const ready = await globalThis.fetch(`${http}/readyz`);
      expect([ready.status, await ready.json()]).to.deep.equal([200, { status: 'ready' }]);
      expect((await globalThis.fetch(`${http}/other`)).status).to.equal(404);
      expect((await globalThis.fetch(`${http}/readyz`, { method: 'POST' })).status).to.equal(405);
      const metrics = await (await globalThis.fetch(`${http}/metrics`)).text();
      expect(metrics).to.contain('kafka_topic_partitions{topic="seen"} 2');
      expect(metrics).to.contain('kafka_topic_partition_current_offset{topic="seen",partition="0"} 1');
      expect(metrics).to.match(/tidemark_request_latency_seconds_count\{rpc="ProduceStream"\} 1/);
      for (const service of ['', 'tidemark.internal.v1.LogService']) {
        expect(await running.call(healthService.Check, { service })).to.deep.equal({ status: 'SERVING' });
      }
    } finally {
      await running.stop();
    }
  });
});

describe('the server process', () => {
  const source = [
    "import { runServer } from '@tidemark/broker';",
    'process.exitCode = await runServer({ flags: JSON.parse(process.argv.at(-1)), announce: true });',
  ].join('\n');
  const serve = (flags: Readonly<Record<string, string>>): ChildProcess =>
    spawn(process.execPath, ['--input-type=module', '-e', source, JSON.stringify(flags)], {
      stdio: ['ignore', 'pipe', 'pipe'],
    });
  const read = async (stream: NodeJS.ReadableStream | null): Promise<string> => {
    const chunks: string[] = [];
    for await (const chunk of stream!) chunks.push(String(chunk));
    return chunks.join('');
  };

  it('prints its ports, and exits with 0 after a clean shutdown on SIGTERM @extended', async () => {
    const folder = temporaryFolder();
    const child = serve({ 'log.dirs': folder, listeners: 'CLIENT://127.0.0.1:0,HTTP://127.0.0.1:0' });
    try {
      const [line] = (await once(child.stdout!, 'data')) as [Buffer];
      const ready = JSON.parse(line.toString()) as {
        ready: boolean;
        nodeId: number;
        addresses: Record<string, string>;
      };
      expect(ready).to.deep.include({ ready: true, nodeId: 1 });
      expect(ready.addresses['CLIENT']).to.match(/^127\.0\.0\.1:\d+$/);
      child.kill('SIGTERM');
      const [code] = (await once(child, 'exit')) as [number];
      expect(code).to.equal(0);
      expect(readdirSync(folder)).to.include('.clean-shutdown');
    } finally {
      child.kill('SIGKILL');
      rmSync(folder, { recursive: true });
    }
  });

  it('exits with 1 and a one-line error if the configuration is invalid @extended', async () => {
    const child = serve({ 'log.retention.msec': '5' });
    const [stderr, [code]] = await Promise.all([
      read(child.stderr),
      once(child, 'exit') as Promise<[number]>,
    ]);
    expect(code).to.equal(1);
    expect(stderr.trim().split('\n')).to.have.length(1);
    expect(stderr).to.contain('Did you mean log.retention.ms?');
  });
});
