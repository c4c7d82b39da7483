import { readdirSync } from 'node:fs';
import { expect } from 'chai';
import { needs } from '../../requirements.ts';
import { startServer } from '../start-server.ts';

async function threadCount(environment?: Record<string, string>): Promise<number> {
  const server = await startServer({ environment });
  const { length } = readdirSync(`/proc/${server.pid}/task`);
  await server.dispose();
  return length;
}

describe('the thread pool of a server @extended', () => {
  it('has 16 threads, unless UV_THREADPOOL_SIZE is set', async function () {
    needs(this, 'linux', process.platform === 'linux');
    const [chosen, given] = await Promise.all([threadCount(), threadCount({ UV_THREADPOOL_SIZE: '2' })]);
    // Node and LevelDB start a few other threads on demand.
    expect(chosen - given).to.be.closeTo(14, 3);
  });
});
