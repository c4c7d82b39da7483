// What runs have exercised. `make sim` reports it per minute of CPU time, because seeds and events say
// nothing about what was tested.

export interface RunStats {
  /** Records acknowledged to producers whose history is checked. */
  records: number;
  /** The batches of these records. For production clients: records that are acknowledged together. */
  batches: number;
  /** Faults of the schedule that were injected. */
  faults: number;
  /** Processes that started on the disk of an earlier one, or on its replacement. */
  restarts: number;
  /** The part of `restarts` that found a journal. */
  replays: number;
  /** Journals that were removed or damaged. */
  lostJournals: number;
  /** Messages between nodes. */
  messages: number;
  /** The part of `messages` that probes for reachability. */
  probes: number;
}

export const emptyRunStats = (): RunStats => ({
  records: 0,
  batches: 0,
  faults: 0,
  restarts: 0,
  replays: 0,
  lostJournals: 0,
  messages: 0,
  probes: 0,
});

export function addRunStats(total: RunStats, more: Readonly<RunStats>): void {
  for (const key of Object.keys(total) as (keyof RunStats)[]) total[key] += more[key];
}

/** One line with the rates of `work`, which took `processorMs` of CPU time. */
export function formatRunStats(work: Readonly<RunStats>, processorMs: number): string {
  const rate = (count: number): number => Math.round((count * 60_000) / processorMs);
  const probes = Math.round((100 * work.probes) / Math.max(1, work.messages));
  return (
    `per CPU minute: ${rate(work.records)} records in ${rate(work.batches)} batches, ${rate(work.faults)} faults, ` +
    `${rate(work.restarts)} restarts (${rate(work.replays)} with a journal), ${rate(work.lostJournals)} lost journals; ` +
    `${probes} % of the messages between nodes were probes`
  );
}
