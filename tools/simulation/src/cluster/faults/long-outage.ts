// Outages that outlast every retention and expiry time. Only runs with `OutageLoad` have them, because only
// there these times are short.

import { type SimPrng } from '../../ports/sim-prng.ts';
import { partitionStatesOf } from '../checkers/replica-checks.ts';
import { TABLE_TOPIC } from '../checkers/table-checks.ts';
import { type SimWorld } from '../nodes/sim-world.ts';
import { type Fault, type FaultSchedule } from './faults.ts';

const HOWS = ['kill', 'nothing', 'pause'] as const;

/** Adds long outages to a schedule of more than 6 s. */
export function withLongOutages(schedule: FaultSchedule, prng: SimPrng): FaultSchedule {
  const { faults, durationMs } = schedule;
  const outages = Array.from({ length: 1 + prng.below(2) }, (): Fault => ({
    type: 'long-outage',
    how: prng.pick(HOWS),
    // Late enough for the replica to have records, and early enough for the outage to last.
    atMs: 2_000 + prng.below(durationMs - 6_000),
    forMs: 4_000 + prng.below(3_000),
    pick: prng.uint32(),
  }));
  return { ...schedule, faults: [...faults, ...outages].sort((a, b) => a.atMs - b.atMs) };
}

/** Takes a replica of the compacted topic away. Returns a function that brings it back. */
export function beginLongOutage(world: SimWorld, how: (typeof HOWS)[number], prng: SimPrng): () => void {
  const replicas = partitionStatesOf(world, TABLE_TOPIC)[0]?.replicas;
  const candidates = world.hosts.filter(({ id }) => replicas?.includes(id) ?? true);
  const host = prng.pick(candidates);
  if (how === 'pause') {
    host.pause();
    return () => host.resume();
  }
  if (host.isUp) host.end(how);
  return () => host.start();
}
