// The memory settings that a node of deploy/docker-compose.yml chooses, for processes outside of Docker.
import { readFileSync } from 'node:fs';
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
