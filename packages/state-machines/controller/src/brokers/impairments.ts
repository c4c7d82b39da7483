// Decides which brokers are impaired: they run, but another broker would be a better leader. Fencing is for
// brokers that cannot serve at all. An impaired broker stays in the ISR, and gives up a partition only to a
// replica that is less impaired. So a fault that all brokers share moves no leader and stops nothing.
//
// Each kind of impairment has one rule. Verdicts are stored in the metadata, so that all nodes know them, and
// so that they outlast a change of the controller or a restart of the broker.

import type { BrokerConfig } from '@tidemark/config';
import type { BrokerEpoch, BrokerId } from '@tidemark/core';
import { IMPAIRMENT_KINDS, isUnfitKind, type Impairment, type ImpairmentKind } from '../image/impairment.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { SessionsView } from './broker-sessions.ts';
import { wrongClocks } from './clock-comparison.ts';
import { crashingBrokers } from './crash-loops.ts';
import { brokersWithCutLinks } from './cut-links.ts';
import { fullDisks } from './full-disks.ts';
import { brokersWithUnfitSettings } from './unfit-settings.ts';

export interface ImpairmentEvidence {
  readonly image: MetadataImage;
  readonly sessions: SessionsView;
  /** Monotonic time. */
  readonly nowMs: number;
  /** The controller's own config. */
  readonly config: BrokerConfig;
}

/**
 * Returns the brokers that have one kind of impairment now, each with its cause. `stored` has the present
 * verdicts, which a rule keeps while it has no evidence, as after a change of the controller.
 */
export type ImpairmentRule = (
  evidence: ImpairmentEvidence,
  stored: ReadonlyMap<BrokerId, string>,
) => ReadonlyMap<BrokerId, string>;

const IMPAIRMENT_RULES: Readonly<Record<ImpairmentKind, ImpairmentRule>> = {
  clock: ({ sessions }, stored) => wrongClocks(sessions.clocks, stored),
  disk: fullDisks,
  link: brokersWithCutLinks,
  crashes: crashingBrokers,
  settings: brokersWithUnfitSettings,
};

/** Evidence changes without any change of the metadata, so the rules run at least this often. */
export const IMPAIRMENT_CHECK_MS = 1000;

interface ImpairmentChange {
  readonly type: 'alterImpairments';
  readonly brokerId: BrokerId;
  readonly brokerEpoch: BrokerEpoch;
  readonly impairments: readonly Impairment[];
}

/**
 * Returns a command for each broker whose impairments have changed. The cause of an unfit broker says what is
 * left to correct. Any other stays as it was first stored, so that a changing measurement writes no metadata.
 */
export function impairmentChanges(
  evidence: ImpairmentEvidence,
  rules = IMPAIRMENT_RULES,
): readonly ImpairmentChange[] {
  const { image } = evidence;
  const verdicts = IMPAIRMENT_KINDS.map((kind) => {
    const stored = impairedBrokers(image, kind);
    const causes = [...rules[kind](evidence, stored)];
    const found = new Map(
      isUnfitKind(kind) ? causes : causes.map(([id, cause]) => [id, stored.get(id) ?? cause]),
    );
    return { kind, stored, found };
  });
  return image
    .brokers()
    .filter(({ id }) => verdicts.some(({ stored, found }) => stored.get(id) !== found.get(id)))
    .map(({ id, epoch }) => {
      const impairments = verdicts
        .filter(({ found }) => found.has(id))
        .map(({ kind, found }): Impairment => ({ kind, cause: found.get(id)! }));
      return { type: 'alterImpairments', brokerId: id, brokerEpoch: epoch, impairments };
    });
}

/** Like `impairmentChanges`, but only for the impairments that make a broker unfit. */
export const fitnessChanges = (evidence: ImpairmentEvidence): readonly ImpairmentChange[] =>
  impairmentChanges(evidence, { ...IMPAIRMENT_RULES, clock: unchanged, disk: unchanged, link: unchanged });

const unchanged: ImpairmentRule = (_, stored) => stored;

/** The brokers for which the metadata has an impairment of this kind, each with its cause. */
function impairedBrokers(image: MetadataImage, kind: ImpairmentKind): ReadonlyMap<BrokerId, string> {
  const causes = new Map<BrokerId, string>();
  for (const { id } of image.brokers()) {
    const impairment = image.impairments(id).find((each) => each.kind === kind);
    if (impairment !== undefined) causes.set(id, impairment.cause);
  }
  return causes;
}
