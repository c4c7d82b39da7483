// The application of the queue benchmark. Each system has its own process, which stays warm from one load to the next.
import { bullMqQueue, tidemarkQueue } from './libraries.ts';
import { runLoad, type Load } from './loads.ts';

export interface LoadRequest {
  readonly address: string;
  readonly queue: string;
  /** Undefined for Tidemark. */
  readonly bullMqFolder: string | undefined;
  readonly load: Load;
}

// A load that fails ends the process.
process.on('message', ({ address, queue, bullMqFolder, load }: LoadRequest) => {
  const opened =
    bullMqFolder === undefined ? tidemarkQueue(address, queue) : bullMqQueue(address, queue, bullMqFolder);
  void runLoad(opened, load).then((result) => process.send!(result));
});
