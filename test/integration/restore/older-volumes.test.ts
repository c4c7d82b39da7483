// A single node starts twice from the same copy of its data directory.
import { cp, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { startCluster } from '@tidemark/testing';

describe('a node that starts from older volumes @extended', () => {
  it('gives no job the ID of a lost one', async function () {
    this.timeout(90_000);
    const cluster = await startCluster({ brokers: 1 });
    const copy = await mkdtemp(join(tmpdir(), 'tidemark-volumes-'));
    const broker = cluster.broker(1);
    const ids: string[] = [];
    /** Returns the data of all jobs that were added so far. */
    const addAndStop = async (data: string): Promise<unknown[]> => {
      const tidemark = connect(cluster.brokers);
      const queue = tidemark.queue('jobs', { partitions: 1 });
      ids.push((await queue.add(data)).id);
      const found = await Promise.all(ids.map((id) => queue.find(id)));
      await tidemark.close();
      await broker.stop();
      return found.map((job) => job?.data);
    };
    try {
      await addAndStop('kept');
      await cp(cluster.folder, copy, { recursive: true });
      await broker.start();
      await addAndStop('lost');
      await rm(cluster.folder, { recursive: true });
      await cp(copy, cluster.folder, { recursive: true });
      await broker.start();
      expect(await addAndStop('later')).to.deep.equal(['kept', undefined, 'later']);
    } finally {
      await cluster.stop();
      await rm(copy, { recursive: true });
    }
  });
});
