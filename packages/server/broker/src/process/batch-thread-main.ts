// The entry point of the thread of `ThreadBatchWorker`. It responds to tasks in the order of their arrival.

import { nodeCodecs } from '@tidemark/compression';
import { runBatchTask, type BatchTask } from '@tidemark/record';
import { parentPort } from 'node:worker_threads';

const codecs = nodeCodecs();
const port = parentPort!;

port.on('message', (task: BatchTask) => {
  const startedMs = performance.now();
  const result = runBatchTask(task, codecs);
  const transferred = 'bytes' in result ? [result.bytes.buffer as ArrayBuffer] : [];
  port.postMessage({ result, workedMs: performance.now() - startedMs }, transferred);
});
