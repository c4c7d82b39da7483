// A broker in a process of its own, which reports its heap and its charges to the test. It runs the built
// packages, because the heap of code that was transformed for tests differs.

import { subscribe } from 'node:diagnostics_channel';
import { performance } from 'node:perf_hooks';
import { setTimeout as delay } from 'node:timers/promises';
import { getHeapStatistics } from 'node:v8';
import { requests } from '@tidemark/api';
import { createLogger, RequestServer, startBroker } from '@tidemark/broker';
import { brokerConfigs, resolveConfig } from '@tidemark/config';
import * as gateway from '@tidemark/gateway';

const definitions = [...Object.values(requests), ...Object.values(gateway.requests)];
const costs = new Map(definitions.map((definition) => [definition, definition.cost]));
/** While it is set, the results of handlers wait for it, as if the handlers were slow. */
let gate;
let startedCount = 0;
let runningCount = 0;

for (const definition of definitions) {
  const { handle } = definition;
  definition.handle = async (...parameters) => {
    const closed = gate;
    startedCount += 1;
    runningCount += 1;
    try {
      return await handle(...parameters);
    } finally {
      runningCount -= 1;
      await closed?.promise;
    }
  };
}

let clientCount = 0;
subscribe('net.server.socket', ({ socket }) => {
  if (socket.localPort === broker.ports.get('PEER')) return;
  clientCount += 1;
  socket.once('close', () => (clientCount -= 1));
});

let context;
const { serve } = RequestServer.prototype; // oxlint-disable-line typescript/unbound-method -- called with its object
RequestServer.prototype.serve = function (...parameters) {
  context = this.context;
  serve.apply(this, parameters);
};

const isUsingDisk = () => process.getActiveResourcesInfo().some((type) => type.startsWith('FSReq'));

/**
 * Resolves when the node has finished its work. That includes its work on the disk, which needs hardly any
 * CPU time: the log of a deleted partition stays in the heap until its directory is renamed.
 */
async function whenCalm() {
  const { heap } = context.memory.total;
  const untilMs = performance.now() + 3000;
  for (let calmCount = 0, last; calmCount < 2;) {
    const before = performance.eventLoopUtilization();
    await delay(4);
    // A handler that divides its work over turns changes no charge meanwhile, and can take any time on a slow
    // machine. Other work, such as that of a stream, may never end.
    const isIdle =
      performance.eventLoopUtilization(before).utilization < 0.5 ||
      (runningCount === 0 && performance.now() > untilMs);
    const state = `${heap.usedBytes} ${startedCount}`;
    calmCount = isIdle && !isUsingDisk() && state === last ? calmCount + 1 : 0;
    last = state;
  }
}

/** Collects only the young generation, and returns true if at most `maxBytes` are then left uncharged. */
function isCoveredWithGarbage(maxBytes) {
  globalThis.gc({ type: 'minor' });
  return getHeapStatistics().used_heap_size - context.memory.total.heap.usedBytes <= maxBytes;
}

/**
 * Collects garbage when the node is calm. With `isClosed`, it first waits until no client is connected.
 *
 * A full collection takes longer than most loads. It is left out if the heap exceeds the charge by at most
 * `maxUnchargedBytes` anyway. The result then includes garbage, so it can only be too high.
 */
async function measure({ isClosed, isThorough, maxUnchargedBytes }) {
  const { heap, buffers } = context.memory.total;
  if (isClosed) while (clientCount > 0) await delay(1);
  await whenCalm();
  if (maxUnchargedBytes === undefined || !isCoveredWithGarbage(maxUnchargedBytes)) globalThis.gc();
  // Node frees the objects of closed streams only in the turns after a collection.
  if (isThorough) {
    await delay(20);
    globalThis.gc();
  }
  const { heapUsed, rss } = process.memoryUsage();
  return {
    heapBytes: heapUsed,
    chargedBytes: heap.usedBytes,
    stateBytes: context.stateMemory.usage.usedBytes,
    nativeBytes: rss - getHeapStatistics().total_physical_size,
    chargedBufferBytes: buffers.usedBytes,
  };
}

const commands = {
  measure,
  closeGate() {
    gate = {};
    gate.promise = new Promise((resolve) => (gate.open = resolve));
  },
  openGate() {
    gate?.open();
    gate = undefined;
  },
  /** Plants a missing charge in the request with this name, and removes any other. */
  makeFree(name) {
    for (const [definition, cost] of costs) definition.cost = definition.name === name ? () => 0 : cost;
  },
};

const { config } = resolveConfig(brokerConfigs, { options: JSON.parse(process.argv[2]) });
const broker = await startBroker({ config, log: createLogger('fatal', {}) });
void broker.failed.then((cause) => {
  throw cause;
});
process.on('message', ([id, name, argument]) => {
  void Promise.resolve(commands[name](argument)).then((result) => process.send([id, result]));
});
process.on('disconnect', () => process.exit());
process.send(Object.fromEntries(broker.ports));
