import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

const SETTINGS = new URL('../dist/heap-settings.js', import.meta.url).href;
/** Allocates a gigabyte. Each step is a timer as long as that of the collection, so the two take turns. */
const PROGRAM = `
  import { setTimeout } from 'node:timers/promises';
  import { GCProfiler } from 'node:v8';
  import { tuneHeap } from '${SETTINGS}';
  tuneHeap(true);
  globalThis.kept = Array.from({ length: 500_000 }, (_, at) => ({ at }));
  const profiler = new GCProfiler();
  profiler.start();
  for (let step = 0; step < 250; step++) {
    for (let read = 0; read < 64; read++) Buffer.allocUnsafeSlow(65_536);
    await setTimeout(10);
  }
  console.log(profiler.stop().statistics.filter(({ gcType }) => gcType === 'MarkSweepCompact').length);
`;
/** Counts the polls that follow a full collection. */
const IDLE_PROGRAM = `
  import { tuneHeap } from '${SETTINGS}';
  const { setInterval } = globalThis;
  let polls = 0;
  setInterval(() => undefined, 10);
  globalThis.setInterval = (poll, ms) => setInterval(() => (polls++, poll()), ms);
  globalThis.clearInterval = () => process.stdout.write(String(polls), () => process.exit());
  tuneHeap(true);
  gc();
`;

describe('the heap of a server @extended', () => {
  it('needs few full collections for buffers that die young', async () => {
    const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '-e', PROGRAM]);
    expect(Number.parseInt(stdout, 10)).to.be.below(8);
  });

  it('is hardly watched while the server is idle', async () => {
    const options = ['--expose-gc', '--input-type=module', '-e', IDLE_PROGRAM];
    const { stdout } = await promisify(execFile)(process.execPath, options);
    expect(Number.parseInt(stdout, 10)).to.be.within(1, 40);
  });
});
