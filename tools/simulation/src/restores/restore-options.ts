// What a run of the profile `restores` does, as data, and the settings of its nodes.

import { SimPrng } from '../ports/sim-prng.ts';

/** Above the time until the last write of a crashed node arrives. */
export const CLEANUP_DELAY_MS = 2_000;

export const BROKER_SETTINGS = {
  'remote.log.storage.url': 's3://simulated',
  'remote.log.manager.task.interval.ms': 100,
  'remote.log.cleanup.delay.ms': CLEANUP_DELAY_MS,
  'log.retention.check.interval.ms': 200,
  'log.segment.delete.delay.ms': 200,
  'controller.quorum.voters': '1@node-1:9291',
  'controller.quorum.request.timeout.ms': 500,
  'broker.heartbeat.interval.ms': 300,
  'broker.session.timeout.ms': 1_000,
  'broker.unreachable.timeout.ms': 0,
  'replica.fetch.backoff.ms': 100,
};

const USUAL = {
  write: 14,
  read: 5,
  'crash-node': 2,
  'restart-node': 1,
  'store-faults': 2,
  'delete-records': 2,
  retention: 1,
  'local-retention': 1,
  'recreate-topic': 0.5,
  'switch-tiering': 0.5,
};
const REPAIRS = { detach: 1.5, 'restore-in-place': 1.5, 'take-over': 1.5, 'delete-doubtful': 1 };

/**
 * The weights of the steps. Each run follows one story, because with all steps at once most partitions soon
 * stop for a conflict.
 */
const STORIES = {
  'one history': USUAL,
  outsider: { ...USUAL, 'lose-object': 3, 'lose-marker': 1, 'local-retention': 3 },
  'older volumes': { ...USUAL, ...REPAIRS, 'back-up': 2, 'roll-back': 3, 'recreate-topic': 1.5 },
  'older metadata': { ...USUAL, ...REPAIRS, 'back-up': 2, 'recover-quorum': 3 },
  copy: { ...USUAL, 'back-up': 2, 'start-copy': 4, pause: 1, detach: 0.5, 'delete-records': 4 },
  restore: { ...USUAL, 'restore-elsewhere': 4, 'take-over': 4, pause: 3, 'lose-cluster': 1 },
  everything: {
    ...USUAL,
    ...REPAIRS,
    'back-up': 2,
    'roll-back': 1,
    'recover-quorum': 1,
    'start-copy': 1,
    'restore-elsewhere': 1,
    pause: 1,
    'lose-cluster': 0.5,
    'lose-object': 1,
  },
};
type Story = keyof typeof STORIES;
export type StepKind = { [S in Story]: keyof (typeof STORIES)[S] }[Story];

export interface RestoreStep {
  readonly kind: StepKind;
  /** Chooses the cluster and the details, so that a step does the same when others are left out. */
  readonly seed: number;
  /** The time that passes afterwards. */
  readonly pauseMs: number;
}

export interface RestoreScenario {
  /** 1: a node with both roles. 2: a controller, and two brokers that replicate each partition. */
  readonly brokers: number;
  readonly partitions: number;
  readonly steps: readonly RestoreStep[];
}

export function drawRestoreScenario(seed: number): RestoreScenario {
  const prng = new SimPrng(seed).fork('restore scenario');
  const kinds = Object.entries(prng.pick(Object.values(STORIES))).flatMap(([kind, weight]) =>
    Array.from({ length: 2 * weight }, () => kind as StepKind),
  );
  const step = (kind: StepKind): RestoreStep => ({
    kind,
    seed: prng.below(1e6),
    pauseMs: prng.below(prng.pick([30, 300, 300, 1_000, 1_000, 2 * CLEANUP_DELAY_MS])),
  });
  const first = Array.from({ length: 1 + prng.below(5) }, () => step('write'));
  return {
    brokers: 1 + prng.below(2),
    partitions: prng.pick([1, 1, 2]),
    steps: [...first, ...Array.from({ length: 20 + prng.below(40) }, () => step(prng.pick(kinds)))],
  };
}
