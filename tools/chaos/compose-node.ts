// The memory settings that a node of deploy/docker-compose.yml chooses, for processes outside of Docker.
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

export const COMPOSE_NODE = {
  settings: Object.fromEntries(lowered.map(({ name, value }) => [name, value])),
  // Node chooses this size for young objects in a container of 1 GiB.
  nodeOptions: [`--max-old-space-size=${heapMib}`, '--max-semi-space-size=16'],
  environment: { MALLOC_MMAP_THRESHOLD_: '2097152', MALLOC_TRIM_THRESHOLD_: '33554432' },
};
