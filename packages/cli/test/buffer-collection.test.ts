import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

const SETTINGS = new URL('../dist/heap-settings.js', import.meta.url).href;
/**
 * Replaces the timer of the collector, so that the program decides when the collector polls, however slow the
 * machine is. A full collection starts the polling.
 */
const SETUP = `
  import { setImmediate } from 'node:timers/promises';
  import { tuneHeap } from '${SETTINGS}';
  let poll;
  globalThis.setInterval = (callback) => ((poll = callback), { unref: () => 1 });
  globalThis.clearInterval = () => (poll = undefined);
  tuneHeap(true);
  globalThis.kept = Array.from({ length: 500_000 }, (_, at) => ({ at }));
  gc();
  while (poll === undefined) await setImmediate();
`;
/**
 * Allocates 1,000 MiB, with one poll after every 4 MiB. Prints the number of full collections, and the MiB
 * that the polls have freed.
 */
const BUSY_PROGRAM = `
  import { GCProfiler, getHeapStatistics } from 'node:v8';
  const profiler = new GCProfiler();
  profiler.start();
  let freed = 0;
  for (let step = 0; step < 250; step++) {
    for (let read = 0; read < 64; read++) Buffer.allocUnsafeSlow(65_536);
    await setImmediate();
    const before = getHeapStatistics().external_memory;
    poll?.();
    freed += before - getHeapStatistics().external_memory;
  }
  const full = profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact');
  console.log(JSON.stringify([full.length, freed / 2 ** 20]));
`;
/** Prints the number of polls until the collector stops its timer. */
const IDLE_PROGRAM = `
  let polls = 0;
  for (; poll !== undefined && polls < 1_000; polls++) poll();
  console.log(JSON.stringify([polls]));
`;

async function run(program: string): Promise<readonly number[]> {
  const options = ['--expose-gc', '--input-type=module', '-e', SETUP + program];
  const { stdout } = await promisify(execFile)(process.execPath, options);
  return JSON.parse(stdout) as number[];
}

describe('the heap of a server @extended', () => {
  it('needs few full collections for buffers that die young', async () => {
    const [fullCollections, freedMib] = await run(BUSY_PROGRAM);
    expect(fullCollections).to.be.below(8);
    expect(freedMib).to.be.above(500);
  });

  it('is hardly watched while the server is idle', async () => {
    const [polls] = await run(IDLE_PROGRAM);
    expect(polls).to.be.within(1, 40);
  });
});
