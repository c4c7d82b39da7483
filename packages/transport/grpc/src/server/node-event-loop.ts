// Node's event loop, as the `WorkScheduler` needs it.

import type { EventLoop } from '@tidemark/async';
import { immediateWithConnections } from '@tidemark/net';

const RESOLVED = Promise.resolve();

export const nodeEventLoop: EventLoop = {
  nextTurn: immediateWithConnections(),
  // Node runs a tick that a microtask has added only when no microtask is left.
  afterMicrotasks: (callback) => void RESOLVED.then(() => process.nextTick(callback)),
  // On Linux, `threadCpuUsage` advances only with the kernel's ticks, which are longer than most work.
  cpuMs() {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
};
