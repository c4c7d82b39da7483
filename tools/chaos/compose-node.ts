// The code and the memory settings of a node of deploy/docker-compose.yml, for processes outside of Docker.
import { execFileSync } from 'node:child_process';
import { readFileSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { withMemoryDefaults } from '@tidemark/broker';
import { brokerConfigs, Config } from '@tidemark/config';
import { serverHeapMib } from '../../packages/cli/src/heap-limit.ts';
import { YOUNG_BYTES } from '../../packages/server/broker/src/process/heap-limits.ts';

const MIB = 1024 * 1024;
export const COMPOSE_MEMORY_MB = 1024;

const heapMib = serverHeapMib(COMPOSE_MEMORY_MB * MIB);
const config = withMemoryDefaults(
  new Config(brokerConfigs, new Map()),
  COMPOSE_MEMORY_MB * MIB,
  heapMib * MIB + YOUNG_BYTES,
);
const lowered = config.entries().filter(({ source }) => source.where === 'memory limit');

const dockerfile = readFileSync(new URL('../../deploy/Dockerfile', import.meta.url), 'utf8');
const variableOfImage = (name: string): string => new RegExp(` ${name}=(\\S+)`).exec(dockerfile)![1]!;

export const COMPOSE_NODE = {
  settings: Object.fromEntries(lowered.map(({ name, value }) => [name, value])),
  // Node chooses this size for young objects in a container of 1 GiB.
  nodeOptions: [`--max-old-space-size=${heapMib}`, '--max-semi-space-size=16'],
  // If jemalloc is not installed, the loader prints a warning, and the node uses the C library's allocator.
  environment: { LD_PRELOAD: variableOfImage('LD_PRELOAD'), MALLOC_CONF: variableOfImage('MALLOC_CONF') },
};

/** Bundles the `tidemark` command into `folder` as the image does, and returns its file. */
export function bundleCommand(folder: string): string {
  const root = fileURLToPath(new URL('../..', import.meta.url));
  execFileSync(process.execPath, [join(root, 'tools/build/pack.js'), folder, 'tidemark']);
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  return join(folder, 'packages/tidemark/dist/main.js');
}
