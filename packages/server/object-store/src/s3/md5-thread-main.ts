// The thread of `Md5Thread`. It responds to each slice in the shared memory with the digest so far.

import { createHash } from 'node:crypto';
import { parentPort, workerData } from 'node:worker_threads';
import type { Md5Slice } from './md5-thread.ts';

const port = parentPort!;
let hash = createHash('md5');
port.on('message', ({ isFirst, length }: Md5Slice) => {
  if (isFirst) hash = createHash('md5');
  hash.update((workerData as Uint8Array).subarray(0, length));
  port.postMessage(hash.copy().digest('base64'));
});
