// What a run spends its CPU time on. Metadata commands and probes cost several times as much as records, so
// only few seeds have many of them. The others have a quiet controller, and use the time for more records and
// faults.

import type { ApplicationLoadOptions } from '../../clients/application-load.ts';
import type { FetchOptions } from '../../kafka/kafka-consumer.ts';
import type { KafkaLoadOptions } from '../../kafka/kafka-load.ts';
import type { SimPrng } from '../../ports/sim-prng.ts';
import { drawTiering } from '../../tiering/tiering-options.ts';
import { randomFaultSchedule, type FaultSchedule } from '../faults/faults.ts';
import { withLongOutages } from '../faults/long-outage.ts';
import { drawApplication, drawRouting, type Workloads } from './workloads.ts';

/**
 * - `metadata`: many metadata commands, and a little of everything else.
 * - `records`: protocol clients that call the replica manager and the group coordinator.
 * - `repair`: `records` on five brokers, whose replicas the controller replaces after short absences.
 * - `kafka`: clients of the Kafka listener.
 * - `clients`: production clients.
 * - `overload`: like `clients`, but requests take time, calls are refused, and a client floods the brokers.
 * - `memory`: `clients` with only the job `memory`.
 * - `outages`: compacted topics, and outages that outlast every retention and expiry time.
 * - `kafka-racks`, `clients-racks`: like `kafka` and `clients`, with consumers that read from followers.
 * - `tiering`: tiered topics whose settings change, and a small `records` workload on a tiered topic.
 * - `tiered-clients`, `tiered-kafka`: `clients` and `kafka` on tiered topics.
 * - `restores`: several clusters on one bucket. It has steps instead of a schedule and workloads
 *   (`restores/`).
 * - `mixed`: brokers that differ, join and crash in loops. It has episodes instead of workloads (`mixed/`).
 * - `backups`: a cluster that is lost and restored while applications work (`backups/`). It is not in the
 *   rotation.
 */
const profiles = [
  'metadata',
  'records',
  'repair',
  'kafka',
  'clients',
  'overload',
  'memory',
  'outages',
  'kafka-racks',
  'clients-racks',
  'tiering',
  'tiered-clients',
  'tiered-kafka',
  'restores',
  'mixed',
  'backups',
] as const;
export type Profile = (typeof profiles)[number];

/**
 * Its length is a prime, because the size of the cluster and the trials also depend on remainders of the
 * seed.
 */
const ROTATION: readonly Profile[] = [
  'metadata',
  'kafka',
  'records',
  'clients',
  'kafka',
  'records',
  'kafka',
  'repair',
  'clients-racks',
  'mixed',
  'restores',
  'outages',
  'kafka-racks',
  'tiering',
  'tiered-clients',
  'tiering',
  'tiered-kafka',
  'overload',
  'memory',
];

const UNTIERED: Partial<Record<Profile, Profile>> = {
  tiering: 'records',
  'tiered-clients': 'clients',
  'tiered-kafka': 'kafka',
};

/** The profile to which this one adds tiered storage, or else itself. */
export const untieredProfile = (profile: Profile): Profile => UNTIERED[profile] ?? profile;

export const profileOf = (seed: number): Profile => ROTATION[seed % ROTATION.length]!;

/** Throws RangeError if there is no such profile. */
export function profileNamed(name: string): Profile {
  const known = profiles.find((each) => each === name);
  if (known !== undefined) return known;
  throw new RangeError(`--profile must be one of ${profiles.join(', ')}, but is "${name}"`);
}

/**
 * The faults of a run. Those of profiles other than `metadata` and `outages` are more frequent and shorter.
 */
export function randomProfileSchedule(prng: SimPrng, profile: Profile): FaultSchedule {
  if (profile === 'metadata') {
    const durationMs = 2_500 + prng.below(4_000);
    return randomFaultSchedule(prng, 4 + prng.below(24), durationMs);
  }
  if (profile === 'outages') {
    // Few other faults, because the cleaners need several undisturbed runs to remove a marker.
    return withLongOutages(randomFaultSchedule(prng, 8 + prng.below(32), 9_000 + prng.below(6_000)), prng);
  }
  const durationMs = profile === 'clients' ? 5_000 + prng.below(4_000) : 8_000 + prng.below(8_000);
  // Some faults, such as the loss of a disk, strike only a healthy cluster, so some runs have few faults per
  // second.
  const schedule = randomFaultSchedule(
    prng,
    Math.round((durationMs / 1_000) * prng.pick([5, 9, 13])),
    durationMs,
  );
  return {
    ...schedule,
    faults: schedule.faults.map((fault) => ({ ...fault, forMs: Math.ceil(0.4 * fault.forMs) })),
  };
}

/** Changes the workloads, which are those of `metadata`, for the profile. */
export function withProfile(loads: Workloads, profile: Profile, prng: SimPrng): Workloads {
  if (profile === 'metadata') return loads;
  const untiered = UNTIERED[profile];
  if (untiered !== undefined)
    return withTiering(withProfile(loads, untiered, prng), profile === 'tiering', prng);
  const quiet: Workloads = {
    ...loads,
    commands: { ...loads.commands, clients: 1, pauseMs: 300 + prng.below(600), topicReplicas: 1 },
    upkeep: loads.upkeep && { ...loads.upkeep, pauseMs: 2 * loads.upkeep.pauseMs, compresses: true },
    // In a small cluster, more faults hit a replica, and fewer nodes are idle.
    nodes: prng.chance(6) ? undefined : { voters: 3, observers: 1 },
    isLean: !prng.chance(10),
    hasBacklogTrial: true,
  };
  if (profile === 'clients') {
    const { clients } = loads;
    // A run without topics is limited to one job.
    if (clients === undefined || clients.topics === 0)
      return { ...quiet, clients: clients && { ...clients, burst: 6 } };
    const routing = prng.chance(2) ? drawRouting(prng) : undefined;
    const application = (name: string): ApplicationLoadOptions | undefined => {
      const own = prng.fork(name);
      return own.chance(4) ? drawApplication(own) : undefined;
    };
    const applications = {
      connect: application('connect'),
      gateway: application('gateway'),
      results: application('results'),
      flows: application('flows'),
      commits: application('commits'),
    };
    return { ...quiet, clients: { ...clients, ...applications, routing, burst: 6 } };
  }
  if (profile === 'outages') {
    return {
      ...quiet,
      records: { ...loads.records, partitions: 1, producersPerPartition: 1, weakPartitions: 0, pauseMs: 200 },
      // Their checker does not expect offsets to expire.
      groups: { ...loads.groups, groups: 0 },
      upkeep: undefined,
      outages: { pauseMs: 30 + prng.below(70) },
      hasBacklogTrial: false,
    };
  }
  const batchRecords = prng.pick([4, 16, 32]);
  const groups = { ...loads.groups, groups: prng.below(2), pauseMs: 30 + prng.below(40) };
  const partitions = 2 + prng.below(3);
  if (profile === 'records') {
    const turn = { ...loads.records.turn, workMs: 3 * loads.records.turn.workMs };
    return {
      ...quiet,
      groups,
      records: { ...loads.records, partitions, turn, batchRecords, compresses: prng.chance(2) },
      hasFullStateTrial: prng.fork('full state').chance(4),
    };
  }
  // Kafka's clients write and read the record topic, and do not expect deletions.
  const records = {
    ...loads.records,
    partitions,
    producersPerPartition: 0,
    weakPartitions: 0,
    pauseMs: 1_000,
    deletePauseMs: undefined,
  };
  return { ...quiet, groups, records, clients: undefined, kafka: drawKafka(prng, batchRecords) };
}

function withTiering(loads: Workloads, hasOwnTopics: boolean, prng: SimPrng): Workloads {
  // A partition that waits for a download is passed over, which the backlog trial would report.
  const tiered = {
    ...loads,
    tiering: drawTiering(prng, hasOwnTopics),
    upkeep: undefined,
    hasBacklogTrial: false,
    hasFullStateTrial: false,
  };
  if (!hasOwnTopics) return tiered;
  const records = { ...loads.records, partitions: 1, batchRecords: 4, pauseMs: 3 * loads.records.pauseMs };
  return { ...tiered, records, groups: { ...loads.groups, groups: 0 } };
}

function drawKafka(prng: SimPrng, batchRecords: number): KafkaLoadOptions {
  return {
    producers: 1 + prng.below(2),
    pauseMs: 30 + prng.below(90),
    batchRecords,
    newTopics: prng.below(4),
    consumers: Array.from({ length: prng.chance(4) ? 2 : 1 }, () => drawFetch(prng)),
    transactors: prng.pick([0, 0, 1, 2]),
    faultPauseMs: prng.pick([undefined, 200, 800]),
  };
}

function drawFetch(prng: SimPrng): FetchOptions {
  return {
    hasSessions: !prng.chance(4),
    minBytes: prng.pick([1, 1, 400]),
    maxBytes: prng.pick([200, 1_000, 50_000]),
    partitionMaxBytes: prng.pick([200, 1_000, 50_000]),
    pauseMs: prng.pick([0, 30, 150]),
  };
}
