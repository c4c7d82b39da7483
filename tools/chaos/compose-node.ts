// The memory settings of a node in deploy/docker-compose.yml, for processes outside of Docker.
import { readFileSync } from 'node:fs';

const text = readFileSync(new URL('../../deploy/docker-compose.yml', import.meta.url), 'utf8');
const sizes = [...text.matchAll(/^ {2}TIDEMARK_(\w+_(?:BYTES|SIZE)): (\d+)$/gm)];

export const COMPOSE_MEMORY_MB = 1024;

export const COMPOSE_NODE = {
  settings: Object.fromEntries(
    sizes.map(([, key, value]) => [key!.toLowerCase().replaceAll('_', '.'), value!]),
  ),
  // Node chooses this size for young objects in a container of 1 GiB.
  nodeOptions: [
    `--max-old-space-size=${/TIDEMARK_HEAP_MB:-(\d+)/.exec(text)![1]!}`,
    '--max-semi-space-size=16',
  ],
  environment: { MALLOC_MMAP_THRESHOLD_: '2097152', MALLOC_TRIM_THRESHOLD_: '33554432' },
};
