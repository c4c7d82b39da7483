// Runs every attack briefly against the same broker. `make chaos NAME=hostile` runs them for longer and
// measures the latency. The broker must stay up and keep serving requests.
import { expect } from 'chai';
import { attacks } from '../../../tools/chaos/hostile/attacks.ts';
import { HEADER, HostileRun, line } from '../../../tools/chaos/hostile/run-hostile.ts';

const ATTACK_MS = 400;
/** These attacks fill the heap only after they have opened thousands of calls. */
const LONGER_MS: Readonly<Record<string, number>> = { 'half-open-streams': 3_000, 'full-heap': 4_000 };
/** As in the compose files: docs/operations/memory.md. */
const SMALL = {
  'socket.request.max.bytes': '16777216',
  'client.buffer.max.bytes': '134217728',
  'fetch.max.bytes': '8388608',
  'max.inflated.batch.bytes': '33554432',
};
/** The settings for glibc in docs/operations/memory.md. */
const ALLOCATOR = { MALLOC_MMAP_THRESHOLD_: '2097152', MALLOC_TRIM_THRESHOLD_: '33554432' };
/** Old objects. Small enough that objects created by attackers would fill it. */
const HEAP_MB = 96;
/** Three semi-spaces of 16 MiB, which `--max-old-space-size` does not include. */
const YOUNG_HEAP_MB = 48;
/**
 * The heap, the process, and the buffers that clients can fill (docs/reference/memory.md): the log tail,
 * three times the requests, twice the responses, twice an uncompressed batch, and pages of metrics.
 */
const MAX_RSS_MB = HEAP_MB + YOUNG_HEAP_MB + 96 + 32 + 3 * 32 + 2 * 32 + 2 * 32 + 16;

describe('a broker under attack @extended', () => {
  it('serves a healthy client within its memory limits', async () => {
    const run = await HostileRun.start({
      settings: SMALL,
      environment: ALLOCATOR,
      nodeOptions: [`--max-old-space-size=${HEAP_MB}`],
    });
    const lines = [HEADER];
    try {
      for (const name of Object.keys(attacks)) {
        const figures = await run.under(name, LONGER_MS[name] ?? ATTACK_MS);
        lines.push(line(figures));
        // The summary of a test run omits the middle of a long message, so the failed attack comes first.
        const reported = [`${JSON.stringify(figures)}, with a limit of ${MAX_RSS_MB} MB`, ...lines].join(
          '\n',
        );
        expect(run.server.isRunning, reported).to.equal(true);
        expect(figures.requests, reported).to.be.at.least(1);
        expect(figures.peakRssMb, reported).to.be.below(MAX_RSS_MB);
        expect(figures.failures, reported).to.equal(0);
      }
      // The broker must still shut down cleanly.
      expect(await run.server.stop()).to.equal(0);
    } finally {
      await run.dispose();
    }
  });
});
