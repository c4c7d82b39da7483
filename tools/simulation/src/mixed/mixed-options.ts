// What a run of the profile `mixed` does, as data.

import { FIRST_METADATA_VERSION_LEVEL, METADATA_VERSION_LEVEL } from '@tidemark/core';
import { type Fault, type FaultSchedule, randomFaultSchedule } from '../cluster/faults/faults.ts';
import { SimPrng } from '../ports/sim-prng.ts';
import { allTraits, isAboutDurability, type Trait } from './broker-files.ts';

/** Each episode begins and ends with the same file on all brokers. `trait` is toggled in that file. */
export type Episode =
  /** Brokers join with another file, and get the right one later. */
  | { readonly type: 'join'; readonly trait: Trait; readonly count: number; readonly losesBroker: boolean }
  /** A broker restarts with another file, and gets the right one later. */
  | { readonly type: 'mistake'; readonly trait: Trait; readonly losesBroker: boolean }
  | { readonly type: 'rolling-change'; readonly trait: Trait }
  | { readonly type: 'crash-loop' }
  /** All nodes get the latest version, and the level is raised. */
  | { readonly type: 'upgrade' };

export interface MixedScenario {
  /** The brokers that start the cluster. Three of them are voters. */
  readonly founders: number;
  /** The highest level of `metadata.version` that the founders support. */
  readonly level: number;
  /** The file of the founders. */
  readonly traits: readonly Trait[];
  /** `auto.replica.repair.delay.ms` during the schedule. */
  readonly repairDelayMs: number;
  /** How far the clock of one founder is ahead during the schedule, in ms. */
  readonly wrongClockMs: number;
  readonly schedule: FaultSchedule;
  readonly episodes: { readonly duringFaults: readonly Episode[]; readonly afterFaults: readonly Episode[] };
}

export const MAX_NEWCOMERS = 2;

/**
 * The episodes need a quorum that survives the loss of a node. A move by the nemesis would overrule the
 * controller, so the run has its own.
 */
const OMITTED_FAULTS: readonly Fault['type'][] = [
  'add-voter',
  'remove-voter',
  'two-voter-changes',
  'reassign',
];

/** Retention by time is the most likely mistake, and the one with the most ways to lose records. */
const TRAITS: readonly Trait[] = [...allTraits, 'short-retention', 'short-retention', 'short-retention'];

export function drawMixedScenario(seed: number): MixedScenario {
  const prng = new SimPrng(seed).fork('mixed');
  const level = prng.chance(3) ? FIRST_METADATA_VERSION_LEVEL : METADATA_VERSION_LEVEL;
  const traits = allTraits.filter((trait) => {
    if (trait === 'delete-policy') return !prng.chance(8);
    return !isAboutDurability(trait) && prng.chance(trait === 'short-retention' ? 3 : 8);
  });
  const episodes = Array.from({ length: 5 }, () => drawEpisode(prng));
  if (level < METADATA_VERSION_LEVEL && !prng.chance(3))
    episodes.splice(prng.below(4), 0, { type: 'upgrade' });
  return {
    founders: prng.pick([3, 4, 4]),
    level,
    traits,
    repairDelayMs: prng.pick([300, 2_500]),
    wrongClockMs: prng.pick([0, 60_000, -60_000, 86_400_000]),
    schedule: drawSchedule(prng.fork('schedule')),
    episodes: { duringFaults: episodes.slice(0, 3), afterFaults: episodes.slice(3) },
  };
}

function drawEpisode(prng: SimPrng): Episode {
  const type = prng.pick(['join', 'join', 'mistake', 'mistake', 'rolling-change', 'crash-loop'] as const);
  if (type === 'crash-loop') return { type };
  const trait = prng.pick(TRAITS);
  if (type === 'rolling-change') return { type, trait };
  const losesBroker = prng.chance(2);
  if (type === 'mistake') return { type, trait, losesBroker };
  return { type, trait, losesBroker, count: prng.chance(4) ? MAX_NEWCOMERS : 1 };
}

/** Clocks change only their speed. If most of them jumped, retention would have to wait. */
function drawSchedule(prng: SimPrng): FaultSchedule {
  const seconds = 10 + prng.below(6);
  const schedule = randomFaultSchedule(prng, seconds * prng.pick([1, 3, 6]), seconds * 1_000);
  const faults = schedule.faults
    .filter(({ type }) => !OMITTED_FAULTS.includes(type))
    .map((fault) => ({
      ...fault,
      ...(fault.type === 'clock' && { wallJumpMs: 0 }),
      forMs: Math.ceil(0.4 * fault.forMs),
    }));
  return { ...schedule, faults };
}
