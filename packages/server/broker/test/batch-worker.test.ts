import type { BatchWorker } from '@tidemark/log';
import {
  BatchBuilder,
  compressionTypes,
  readBatchHeader,
  runBatchTask,
  type BatchTask,
  type CompressionType,
} from '@tidemark/record';
import { SimBatchWorker, SimClock, simCodecs as codecs } from '@tidemark/simulation';
import { expect } from 'chai';
import { NodeClock } from '../src/process/node-clock.ts';
import { ThreadBatchWorker } from '../src/process/thread-batch-worker.ts';

const MIB = 1 << 20;

function keysTask(compression: CompressionType = 'lz4', valueBytes = 100): BatchTask<'keys'> {
  const builder = new BatchBuilder({ capacityBytes: 1_000 });
  builder.append(5, Uint8Array.of(1), new Uint8Array(valueBytes), [{ key: 'a', value: null }]);
  builder.append(6, Uint8Array.of(2), null);
  return { name: 'keys', batch: builder.build({ compression, codecs }), options: undefined };
}

describe('a batch worker', () => {
  let clock: SimClock;
  let thread: ThreadBatchWorker;
  let errors: unknown[];
  beforeEach(() => {
    clock = new SimClock();
    errors = [];
    thread = new ThreadBatchWorker(clock, (cause) => errors.push(cause));
  });
  afterEach(() => thread.close());

  for (const kind of ['real', 'simulated']) {
    it(`returns the result of each task and leaves its batch alone (${kind})`, async () => {
      const worker: BatchWorker = kind === 'real' ? thread : new SimBatchWorker(new NodeClock(), 0);
      const { batch } = keysTask();
      const rules = { maxBatchBytes: MIB, maxInflatedBytes: MIB };
      const header = { at: 7, ...readBatchHeader(batch) };
      const tasks: BatchTask[] = [
        ...compressionTypes.map((type) => keysTask(type)),
        { name: 'check', batch, options: { header, rules } },
        { name: 'compact', batch, options: { kept: Uint8Array.of(0, 1), deleteHorizonMs: 9 } },
      ];
      const expected = tasks.map((task) => runBatchTask(task, codecs));
      const finished = await Promise.all(tasks.map((task) => worker.run(task)));
      expect(finished.map(({ result }) => result)).deep.equal(expected);
      expect(batch).deep.equal(keysTask().batch);
    });
  }

  it('has a thread only while it is needed @extended', async () => {
    for (let round = 0; round < 2; round++) {
      expect(thread.status.isRunning).equal(false);
      expect((await thread.run(keysTask())).result.ok).equal(true);
      expect(thread.status.isRunning).equal(true);
      await clock.advance(30_000);
    }
  });

  it('copies only a few of the waiting batches @extended', async () => {
    const running = Array.from({ length: 8 }, () => thread.run(keysTask('none', MIB)));
    expect(thread.status.copiedBytes).within(MIB, 3 * MIB);
    await Promise.all(running);
    expect(thread.status.copiedBytes).equal(0);
  });

  it('fails only the task that ends its thread @extended', async () => {
    const tasks: BatchTask[] = [keysTask(), { ...keysTask(), name: 'check' }, keysTask()];
    const finished = await Promise.all(tasks.map((task) => thread.run(task)));
    expect(finished.map(({ result }) => result.ok)).deep.equal([true, false, true]);
    expect(errors).length(1);
  });

  it('fails its tasks when it is closed', async () => {
    const running = thread.run(keysTask());
    await thread.close();
    for (const { result } of [await running, await thread.run(keysTask())]) expect(result.ok).equal(false);
  });
});
