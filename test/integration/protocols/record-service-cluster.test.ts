// A client of RecordService is connected to one of three brokers, which finds the others.
import { Client, credentials } from '@grpc/grpc-js';
import { expect } from 'chai';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER, type ClusterNode } from '../cluster.ts';
import { produce } from './producing-client.ts';
import { Member, valuesOf } from './record-client.ts';

const PARTITIONS = 3;

describe('RecordService in a cluster @extended', () => {
  let cluster: Cluster;
  const clients: Client[] = [];

  before(async () => {
    const settings = {
      ...ONLY_KILLS_FAIL_OVER,
      'offsets.topic.num.partitions': '1',
      'group.consumer.session.timeout.ms': '600000',
    };
    cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings });
    const assignments = [1, 2, 3].map((id) => [id, (id % 3) + 1, ((id + 1) % 3) + 1]);
    await cluster.admin().topics.create({ name: 'orders', assignments });
  });
  after(async () => {
    for (const client of clients) client.close();
    await cluster.dispose();
  });

  function connect({ address }: ClusterNode): Client {
    const client = new Client(address, credentials.createInsecure());
    clients.push(client);
    return client;
  }

  /** Sends one record to each partition. Each has another leader. */
  async function write(node: ClusterNode, value: string): Promise<void> {
    const client = connect(node);
    for (let partition = 0; partition < PARTITIONS; partition++) {
      await produce(client, { topic: 'orders', partition, records: [{ value: Buffer.from(value) }] });
    }
  }

  it('continues on another broker after a kill and after a shutdown of its own', async () => {
    const [first, second, third] = [1, 2, 3].map((id) => cluster.node(id));
    const join = {
      join: { group: 'billing', topics: ['orders'], member: 'worker-1', resumeTimeoutMs: 45_000 },
    };
    await write(first!, 'a');
    const killed = new Member(connect(second!), join);
    const records = await killed.take(PARTITIONS);
    killed.acknowledge(records.slice(1));
    await killed.until(() => killed.acknowledged.length === PARTITIONS - 1);
    const failure = killed.end();
    await second!.server.kill();
    await failure;
    expect(killed.errors).to.have.length(1);

    const stopped = new Member(connect(third!), join);
    expect(await stopped.take(1)).to.have.nested.property('[0].partition', records[0]!.partition);
    await second!.start();
    await eventually('all replicas are in sync', async () => {
      const { partitions } = await cluster.admin().topics.describe('orders');
      return partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === 3) || undefined;
    });
    const ending = stopped.end();
    expect(await third!.server.stop()).to.equal(0);
    await ending;
    expect(stopped.errors).to.deep.equal(['NETWORK_EXCEPTION']);

    await write(second!, 'b');
    const last = new Member(connect(first!), join);
    expect(valuesOf(await last.take(4)).toSorted()).to.deep.equal(['a', 'b', 'b', 'b']);
    await last.leave();
  });
});
