// The settings and metrics of a broker's object store.
import { once } from 'node:events';
import { mkdirSync, rmSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { expect } from 'chai';
import { Producer } from '@tidemark/client';
import { Admin } from '@tidemark/client/admin';
import { clusterService } from '@tidemark/grpc';
import { until } from '../../../../test/eventually.ts';
import { MeteredObjectStore } from '../src/metrics/metered-object-store.ts';
import { PrometheusWriter } from '../src/metrics/prometheus-writer.ts';
import { brokerObjectStore } from '../src/process/broker-object-store.ts';
import { temporaryFolder, TestBroker, testConfig } from './harness.ts';

const UNREACHABLE = {
  'remote.log.storage.url': 's3://bucket/prefix',
  'remote.log.storage.s3.endpoint': 'http://127.0.0.1:1',
  'remote.log.storage.s3.access.key.id': 'key-id',
  'remote.log.storage.s3.secret.access.key': 'hunter2',
  'remote.backup.secret': 'hunter2 is too short alone',
};
const open = (settings: Readonly<Record<string, string>>) => brokerObjectStore(testConfig('/data', settings));

/** Whether the broker responds to ApiVersions. */
async function servesKafka({ broker }: TestBroker): Promise<boolean> {
  const socket = connect(broker.ports.get('KAFKA')!, '127.0.0.1');
  socket.write(Buffer.from('0000000a00120000000000010000', 'hex'));
  return Promise.race([once(socket, 'data').then(() => true), once(socket, 'end').then(() => false)])
    .catch(() => false)
    .finally(() => socket.destroy());
}

describe('the object store of a broker', () => {
  it('is absent without a URL, if it is disabled, and on a controller', async () => {
    const controller = { 'process.roles': 'controller', 'controller.quorum.voters': '1@127.0.0.1:1' };
    for (const settings of [
      {},
      { ...UNREACHABLE, 'remote.log.storage.system.enable': 'false' },
      { ...UNREACHABLE, ...controller },
    ])
      expect(await open(settings)).to.equal(undefined);
  });

  it('rejects incomplete and invalid settings', async () => {
    expect(() => open({ 'remote.log.storage.system.enable': 'true' })).to.throw('Set remote.log.storage.url');
    expect(() => open({ 'remote.log.storage.s3.secret.access.key': 'hunter2' })).to.throw(
      /^(?!.*hunter2).*Set both/,
    );
    expect(() => open({ 'remote.backup.secret': 'hunter2' })).to.throw(/^(?!.*hunter2).*shorter than 16/s);
    for (const url of [
      'bucket',
      'https://store/bucket',
      's3://store:9000/bucket',
      's3://a/../b',
      'file://relative',
    ])
      expect(() => open({ 'remote.log.storage.url': url }), url).to.throw('Use s3://bucket');
    const failed = open({ ...UNREACHABLE, 'remote.log.storage.s3.ssl.truststore.location': '/missing.pem' });
    expect(await failed.catch(String)).to.match(/^StartupError.*missing\.pem/);
  });

  it('shows what a loss would cost, also before the first backup @extended', async () => {
    const folder = temporaryFolder();
    const broker = await TestBroker.start({
      'remote.log.storage.url': pathToFileURL(folder).href,
      'remote.log.manager.task.interval.ms': '10',
    });
    const brokers = [`127.0.0.1:${broker.port}`];
    const [admin, producer] = [new Admin({ brokers }), new Producer({ brokers })];
    const sample = async (name: string): Promise<number> => {
      const page = await fetch(`http://${broker.broker.addresses['HTTP']}/metrics`);
      return Number(new RegExp(`^tidemark_${name} (.*)`, 'm').exec(await page.text())?.[1]);
    };
    try {
      expect(await sample('backup_age_seconds'), 'without topics').to.be.NaN;
      await admin.topics.create({ name: 'orders', configs: { 'remote.storage.enable': 'true' } });
      await admin.topics.create({ name: 'clicks', configs: { 'backup.enable': 'false' } });
      await producer.send({ topic: 'orders', value: 'a' });
      expect(await sample('backup_excluded_bytes')).to.equal(0);
      await producer.send({ topic: 'clicks', value: 'a' });
      expect(await sample('backup_excluded_bytes')).to.be.above(0);
      await until(async () => (await sample('backup_age_seconds')) > 0);
      expect(await sample('backup_interval_seconds')).to.equal(300);
    } finally {
      await Promise.all([producer.close(), admin.close()]);
      await broker.stop();
      rmSync(folder, { recursive: true });
    }
  });

  it('creates no topic and serves no Kafka client while an empty cluster has a backup @extended', async () => {
    const folder = temporaryFolder();
    mkdirSync(join(folder, 'lost/backups=a/1-b'), { recursive: true });
    writeFileSync(join(folder, 'lost/backups=a/1-b/manifest'), 'x');
    const start = (clusterId: string) =>
      TestBroker.start({
        listeners: 'CLIENT://127.0.0.1:0,PEER://127.0.0.1:0,KAFKA://127.0.0.1:0',
        'cluster.id': clusterId,
        'auto.create.topics.enable': 'true',
        'remote.log.storage.url': pathToFileURL(folder).href,
      });
    const [lost, other] = await Promise.all([start('lost'), start('other')]);
    const admin = new Admin({ brokers: [`127.0.0.1:${lost.port}`] });
    const problems = async () => (await admin.cluster.health()).reasons.map(({ what }) => what);
    try {
      expect(await servesKafka(other)).to.equal(true);
      await until(async () => (await problems()).includes('awaited-restore'));
      expect(await servesKafka(lost)).to.equal(false);
      expect((await lost.createTopic('orders')).error?.message).to.include('Run "tidemark restore"');
      for (const broker of [lost, other])
        await broker.call(clusterService.GetMetadata, { topics: [{ name: 'clicks' }] });
      expect((await other.createTopic('clicks')).error?.message).to.include('already exists');
      expect(await admin.topics.listNames()).to.deep.equal([]);
    } finally {
      await admin.close();
      await Promise.all([lost.stop(), other.stop()]);
      rmSync(folder, { recursive: true });
    }
  });

  it('does not delay the start while it is down, and hides its secret @extended', async () => {
    const broker = await TestBroker.start(UNREACHABLE);
    const admin = new Admin({ brokers: [`127.0.0.1:${broker.port}`] });
    try {
      const configs = JSON.stringify(await admin.configs.describeMany([{ type: 'broker', name: '1' }]));
      expect(configs).to.include('s3://bucket/prefix').and.not.include('hunter2');
      const page = await fetch(`http://${broker.broker.addresses['HTTP']}/metrics`);
      expect(await page.text()).to.include('tidemark_object_store_bytes_total{operation="put"} 0');
    } finally {
      await admin.close();
      await broker.stop();
    }
  });

  it('counts requests, errors and bytes', async () => {
    const folder = temporaryFolder();
    const store = (await open({ 'remote.log.storage.url': pathToFileURL(folder).href }))!;
    await store.put('a', [new Uint8Array(3), new Uint8Array(4)]);
    await Promise.allSettled([store.get('a', 0, 5), store.get('b', 0, 5)]);
    rmSync(folder, { recursive: true });
    const page = new PrometheusWriter();
    MeteredObjectStore.write(page, store);
    expect(page.text.replaceAll('tidemark_object_store_', '').split('\n')).to.include.members([
      'requests_total{operation="get"} 2',
      'errors_total{operation="get",code="not_found"} 1',
      'bytes_total{operation="put"} 7',
      'bytes_total{operation="get"} 5',
      'request_latency_seconds_count{operation="put"} 1',
    ]);
  });
});
