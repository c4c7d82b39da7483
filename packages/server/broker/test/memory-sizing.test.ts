import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import type { Logger } from 'pino';
import { bufferSizes, nodeSettings } from '@tidemark/node';
import { serverHeapMib } from '../../../cli/src/heap-limit.ts';
import { largestPeerMessageBytes } from '../src/network/peer-limits.ts';
import { YOUNG_BYTES } from '../src/process/heap-limits.ts';
import { withMemoryDefaults } from '../src/process/memory-defaults.ts';
import { cgroupLimitBytes } from '../src/process/memory-limit.ts';
import { memoryNeededBytes, memoryBreakdown, warnIfMemoryLow } from '../src/process/memory-sizing.ts';
import { testConfig } from './harness.ts';

const MIB = 1024 * 1024;

/** What a node chooses in a container of the compose file, which must not set any size itself. */
function composeFile(name: string) {
  const text = readFileSync(new URL(`../../../../deploy/${name}`, import.meta.url), 'utf8');
  expect(text).not.to.match(/_BYTES:|_SIZE:|NODE_OPTIONS/);
  const memoryBytes = Number(/mem_limit: \$\{TIDEMARK_MEMORY:-(\d+)g\}/.exec(text)![1]) * 1024 * MIB;
  const heapBytes = serverHeapMib(memoryBytes) * MIB + YOUNG_BYTES;
  return {
    config: withMemoryDefaults(testConfig('/nowhere'), memoryBytes, heapBytes),
    memoryBytes,
    heapBytes,
  };
}

describe('memory sizing', () => {
  for (const name of ['docker-compose.yml', 'docker-compose.separate.yml']) {
    it(`fits into the container of ${name} with a margin of 64 MiB`, () => {
      const { config, memoryBytes, heapBytes } = composeFile(name);
      const parts = JSON.stringify(memoryBreakdown(config, heapBytes));
      expect(memoryNeededBytes(config, heapBytes), parts).to.be.at.most(memoryBytes - 64 * MIB);
    });
  }

  it('has room for two million record IDs in that container', () => {
    const { config } = composeFile('docker-compose.yml');
    expect(config.get('record.ids.max.bytes')).to.equal(40 * MIB);
  });

  it('logs a warning if the limits exceed the available memory', () => {
    const { config, heapBytes } = composeFile('docker-compose.yml');
    const lines: string[] = [];
    const log = { warn: (_fields: unknown, line: string) => lines.push(line) } as unknown as Logger;
    warnIfMemoryLow(config, log, 1100 * MIB, heapBytes);
    expect(lines).to.deep.equal([]);
    warnIfMemoryLow(config, log, 512 * MIB, heapBytes);
    expect(lines[0]).to.match(/add up to \d+ MiB, but only 512/);
  });
});

describe('defaults that follow the memory', () => {
  const fitted = (limitMib: number, settings: Record<string, string> = {}) =>
    withMemoryDefaults(testConfig('/nowhere', settings), limitMib * MIB, (limitMib / 2) * MIB);

  it('stay as they are with enough memory', () => {
    expect(fitted(8192).names()).to.deep.equal(testConfig('/nowhere').names());
  });

  it('give clients a third of the old generation, and more on a small node', () => {
    expect(fitted(2400).get('client.heap.max.bytes')).to.equal(384 * MIB);
    expect(composeFile('docker-compose.yml').config.get('client.heap.max.bytes')).to.equal(208 * MIB);
  });

  it('give stored state three eighths of the old generation, including job IDs and producers', () => {
    const { config } = composeFile('docker-compose.yml');
    expect(config.get('state.max.bytes')).to.equal(144 * MIB);
    expect(nodeSettings(config).jobs.maxIdBytes).to.equal(72 * MIB);
    expect(nodeSettings(config).folder.producerBytes).to.equal(24 * MIB);
  });

  it('size the caches and the replication window', () => {
    const sizesMib = (heapBytes: number, settings = {}): number[] =>
      Object.values({ ...bufferSizes(testConfig('/nowhere', settings), heapBytes) }).map(
        (bytes) => bytes / MIB,
      );
    expect(sizesMib(composeFile('docker-compose.yml').heapBytes)).to.deep.equal([8, 4, 4, 8]);
    expect(sizesMib(4096 * MIB)).to.deep.equal([16, 32, 64, 16]);
    expect(sizesMib(256 * MIB, { 'replica.fetch.response.max.bytes': `${10 * MIB}` })).to.deep.equal([
      8, 4, 4, 20,
    ]);
  });

  for (const limitMib of [1024, 2048, 2560]) {
    it(`use most of ${limitMib} MiB, but not all`, () => {
      const neededMib = memoryNeededBytes(fitted(limitMib), (limitMib / 2) * MIB) / MIB;
      expect(neededMib).to.be.within(limitMib - 128, limitMib - 64);
    });
  }

  it('keep explicit settings, and are consistent with them', () => {
    for (const [name, mib] of [
      ['message.max.bytes', 60],
      ['socket.request.max.bytes', 90],
      ['fetch.max.bytes', 50],
      ['record.ids.max.bytes', 200],
    ] as const) {
      const config = fitted(256, { [name]: String(mib * MIB) });
      expect(config.get(name)).to.equal(mib * MIB);
      expect(config.table.rules!.flatMap((rule) => rule(config))).to.deep.equal([]);
    }
  });

  it('let a small node receive the batches of a large one', () => {
    expect(fitted(256).get('socket.request.max.bytes')).to.equal(16 * MIB);
    expect(largestPeerMessageBytes(fitted(256))).to.equal(largestPeerMessageBytes(fitted(4096)));
  });
});

describe('the limit of control groups', () => {
  const limitOf = (groups: string, files: Record<string, string>): number =>
    cgroupLimitBytes((path) =>
      path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')],
    );

  it('is the lowest one on the path, in v2', () => {
    const files = {
      'a.slice/b/memory.max': 'max\n',
      'a.slice/memory.max': '500\n',
      'a.slice/b/memory.high': '700\n',
    };
    expect(limitOf('0::/a.slice/b\n', files)).to.equal(500);
    expect(limitOf('0::/\n', { 'memory.max': '300\n' })).to.equal(300);
  });

  it('is found in a container with v1, where only its own group is mounted', () => {
    expect(
      limitOf('5:cpu:/x\n4:memory:/docker/x\n0::/\n', { 'memory/memory.limit_in_bytes': '400\n' }),
    ).to.equal(400);
  });

  it('is infinite without groups or limits', () => {
    expect(limitOf('', {})).to.equal(Infinity);
    expect(limitOf('0::/a\n', { 'a/memory.max': 'max\n' })).to.equal(Infinity);
  });
});
