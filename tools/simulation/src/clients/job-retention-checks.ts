// Checks that retention deletes no unfinished job, neither at the start of a log nor between other jobs. It
// also checks followers, because each can become the leader.

import type { PartitionLog } from '@tidemark/log';
import { RecordCursor } from '@tidemark/record';
import { JOB_TOPIC } from '../cluster/checkers/client-history.ts';
import type { SimWorld } from '../cluster/nodes/sim-world.ts';
import { simCodecs } from '../ports/sim-codecs.ts';
import type { QueueHistory } from './queue-history.ts';

const CHECK_MS = 250;
const READ_BYTES = 64 * 1024;

export class JobRetentionChecks {
  readonly #world: SimWorld;
  readonly #history: QueueHistory;
  /** The number of thinning passes at the last check of each log. */
  readonly #checked = new WeakMap<PartitionLog, number>();

  constructor(world: SimWorld, history: QueueHistory) {
    this.#world = world;
    this.#history = history;
  }

  /** Repeats itself until the end of the run. */
  run(): void {
    for (const { id, node } of this.#world.hosts) {
      for (const { partition, logStartOffset } of node?.replicas?.describeReplicas(new Set([JOB_TOPIC])) ??
        []) {
        const checkGap = (from: number, to: number): void => {
          const job = this.#history.unfinishedBetween(partition, from, to);
          if (job !== undefined)
            this.#world.violations.report('unfinished-job-deleted', `broker ${id} has deleted ${job}`);
        };
        checkGap(0, logStartOffset);
        const log = node!.replicas!.partition(JOB_TOPIC, partition)?.localLog;
        if (log === undefined || log.thinning.passes.count === (this.#checked.get(log) ?? 0)) continue;
        this.#checked.set(log, log.thinning.passes.count);
        void visitGaps(log, checkGap);
      }
    }
    this.#world.clock.after(CHECK_MS, () => this.run());
  }
}

/** Ends early if the log cannot be read, for example because its broker has crashed. */
async function visitGaps(log: PartitionLog, visit: (from: number, to: number) => void): Promise<void> {
  const cursor = new RecordCursor({ codecs: simCodecs });
  for (let offset = log.logStartOffset; offset < log.thinning.passes.endOffset;) {
    const reading = log.read(offset, { upTo: log.logEndOffset, maxBytes: READ_BYTES, atLeastOne: true });
    const read = await Promise.resolve(reading).catch(() => undefined);
    if (read?.ok !== true || read.sizeBytes === 0) return;
    let expected: number = offset;
    for (const part of read.parts) {
      cursor.load(part, offset);
      for (; cursor.next(); expected = cursor.offset + 1) visit(expected, cursor.offset);
    }
    visit(expected, read.nextOffset);
    offset = read.nextOffset;
  }
}
