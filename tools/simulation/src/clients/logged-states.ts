// Checks that each leader of a queue's partition continues with the state that its predecessors have logged.
//
// It follows the state records of the event log from the beginning, without checkpoints and with one entry
// for each job. A leader that has loaded another state contradicts them in its next record. The load must not
// seek.

import { allStateBatches, type LoggedChange, type StateBatch } from '@tidemark/queue';

const isFinished = ({ state, deadLetterReason }: StateBatch): boolean =>
  state !== 'available' && deadLetterReason === undefined;

export class LoggedStates {
  readonly #partitions = new Map<number, { startOffset: number; readonly jobs: Map<number, StateBatch> }>();
  /** The offsets that are known to have a job, as `partition/offset`. */
  readonly #jobOffsets = new Set<string>();

  /** Call this for each event of a job. */
  addJob(partition: number, offset: number): void {
    this.#jobOffsets.add(`${partition}/${offset}`);
  }

  /** Returns how the record contradicts the earlier ones, if it does. */
  add(change: LoggedChange): string | undefined {
    const { partition, startOffset, completeCount } = change;
    const known = this.#partitions.get(partition) ?? { startOffset, jobs: new Map<number, StateBatch>() };
    const { jobs } = known;
    this.#partitions.set(partition, known);
    if (startOffset < known.startOffset)
      return `the start offset fell from ${known.startOffset} to ${startOffset}`;
    known.startOffset = startOffset;
    for (const offset of jobs.keys()) if (offset < startOffset) jobs.delete(offset);
    for (const batch of allStateBatches(change)) {
      for (let offset = batch.firstOffset; offset <= batch.lastOffset; offset++) {
        const before = jobs.get(offset);
        jobs.set(offset, batch);
        if (batch.deliveryCount > 0) this.addJob(partition, offset);
        // An offset without a job can join the batch of its neighbors, whatever their state is.
        const isJob = this.#jobOffsets.has(`${partition}/${offset}`);
        if (isJob && before !== undefined && !mayFollow(before, batch))
          return `job ${offset} changed from ${JSON.stringify(before)} to ${JSON.stringify(batch)}`;
      }
    }
    // The leader also counts offsets without a job, which it does not always log.
    const finished = [...jobs.values()].filter(isFinished).length;
    return completeCount < finished
      ? `the leader knows ${completeCount} of ${finished} finished jobs`
      : undefined;
  }
}

function mayFollow(before: StateBatch, after: StateBatch): boolean {
  if (before.state !== 'available')
    return isFinished(before) ? isFinished(after) : after.state !== 'available';
  // A release gives one attempt back.
  return after.state !== 'available' || after.deliveryCount >= before.deliveryCount - 1;
}
