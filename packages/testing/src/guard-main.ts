// The guard process of a test cluster. When the test process exits for any reason, the guard kills the
// brokers and removes their folder, which is its only argument. It also forwards the connections between
// brokers, so that they keep working while the test process blocks its event loop or stops at a breakpoint.
import { rmSync } from 'node:fs';
import { PeerProxies } from '@tidemark/launcher';
import type { GuardCalls, GuardRequest, GuardResponse } from './guard-calls.ts';

const folder = process.argv[2]!;
const links = new PeerProxies();
const watched = new Set<number>();

type Responses = {
  readonly [Method in keyof GuardCalls]: (
    ...parameters: Parameters<GuardCalls[Method]>
  ) => ReturnType<GuardCalls[Method]> | Promise<ReturnType<GuardCalls[Method]>>;
};

const responses: Responses = {
  link: async (nodes) => {
    const unknownPorts = new Map(Array.from({ length: nodes }, (_, at) => [at + 1, 0]));
    const voters: string[] = [];
    for (const id of unknownPorts.keys()) voters.push(await links.votersSeenBy(id, unknownPorts));
    return voters;
  },
  moveTo: async (id, port) => {
    links.moveTo(id, port);
    await links.accept(id);
  },
  refuse: (id) => links.refuse(id),
  set: (id, state) => links.set(id, 'both', state),
  watch: (pid) => void watched.add(pid),
  forget: (pid) => void watched.delete(pid),
};

async function respond({ call, method, parameters }: GuardRequest): Promise<void> {
  let response: GuardResponse;
  try {
    response = { call, result: await responses[method](...(parameters as [never, never])) };
  } catch (error) {
    response = { call, error: String(error) };
  }
  // The channel may have closed in the meantime. The callback prevents an uncaught error in that case.
  if (process.connected) process.send!(response, undefined, undefined, () => undefined);
}

function cleanUp(): never {
  for (const pid of watched) {
    try {
      process.kill(pid, 'SIGKILL');
    } catch (error) {
      // The process has already exited.
      if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error;
    }
  }
  // A killed broker may still write for a moment, so that the folder is not empty. Removal is therefore
  // retried.
  rmSync(folder, { recursive: true, force: true, maxRetries: 20, retryDelay: 50 });
  process.exit(0);
}

process.on('message', (request) => void respond(request as GuardRequest));
process.on('disconnect', cleanUp);
process.on('SIGTERM', cleanUp);
if (!process.connected) cleanUp();
