// A client of QueueService is connected to one of three brokers, while the leader of its queue or its own
// broker fails.
import { expect } from 'chai';
import { TestCaller } from '../../../packages/server/broker/test/security-harness.ts';
import { eventually } from '../../eventually.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER, type ClusterNode } from '../cluster.ts';
import { GrpcQueue, textOf, type GrpcWorker } from './grpc-queue.ts';

describe('QueueService in a cluster @extended', () => {
  let cluster: Cluster;
  const callers: TestCaller[] = [];

  async function start(lockMs: number): Promise<{ leader: ClusterNode; others: ClusterNode[] }> {
    const settings = {
      ...ONLY_KILLS_FAIL_OVER,
      'offsets.topic.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
      'group.share.record.lock.duration.ms': `${lockMs}`,
      'group.share.session.timeout.ms': '600000',
    };
    cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings });
    await cluster.admin().queues.create('mails', { backoff: 0 });
    const leaderId = await eventually('the queue has a leader', async () => {
      const { partitions } = await cluster.admin().topics.describe('mails');
      return partitions[0]!.leaderId;
    });
    return { leader: cluster.node(leaderId), others: cluster.nodes.filter(({ id }) => id !== leaderId) };
  }
  afterEach(async () => {
    for (const { client } of callers.splice(0)) client.close();
    await cluster.dispose();
  });

  function queueAt({ server }: ClusterNode): GrpcQueue {
    callers.push(new TestCaller(server.ports.CLIENT!));
    return new GrpcQueue(callers.at(-1)!, 'mails');
  }
  const attemptOf = async (worker: GrpcWorker): Promise<string> => {
    const job = await worker.next();
    return `${textOf(job)} ${job.attempt}`;
  };

  it('keeps its jobs and its stream when the leader of the queue is killed', async () => {
    const { leader, others } = await start(3_600_000);
    const queue = queueAt(others[0]!);
    await queue.add({ data: 'before', id: 'one' });
    const worker = queue.work();
    const job = await worker.next();
    await leader.server.kill();
    worker.finish(job);
    const jobs = [{ data: 'again', id: 'one' }, 'after'];
    expect(await queue.tryAdd(jobs, { timeoutMs: 120_000 })).to.deep.equal(['duplicate', 'added']);
    expect(await attemptOf(worker)).to.equal('after 1');
    // A result that is repeated after the failover can arrive later than the next fetch.
    await queue.untilCounts('active 1');
    expect(worker.lost).to.deep.equal([]);
  });

  for (const end of ['stop', 'kill'] as const) {
    it(`resumes on another broker after a ${end} of its own, which has led the queue`, async () => {
      const { leader, others } = await start(3_600_000);
      await queueAt(leader).add('kept', 'unseen');
      const first = queueAt(leader).work(2);
      const [kept] = [await first.next(), await first.next()];
      await leader.server[end]();
      expect(await first.ended).to.deep.equal(['NETWORK_EXCEPTION']);
      const second = queueAt(others[0]!).work(1, first.resuming(kept));
      second.finish(kept);
      expect(await attemptOf(second)).to.equal('unseen 1');
      expect(await second.stop()).to.deep.equal([]);
      expect(second.confirmed).to.deep.equal([
        { deliveryId: kept.deliveryId, alreadyEnded: false, error: null, duplicateJobs: [] },
      ]);
    });
  }
});
