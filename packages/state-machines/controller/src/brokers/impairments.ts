// Decides which brokers are impaired: they run, but another broker would be a better leader. Fencing is for
// brokers that cannot serve at all. An impaired broker stays in the ISR, and gives up a partition only to a
// replica that is less impaired. So a fault that all brokers share moves no leader and stops nothing.
//
// Each kind of impairment has one rule. Verdicts are stored in the metadata, so that all nodes know them, and
// so that they outlast a change of the controller or a restart of the broker.

import type { BrokerConfig } from '@tidemark/config';
import type { BrokerId } from '@tidemark/core';
import type { ControllerCommand } from '../controller-command.ts';
import { IMPAIRMENT_KINDS, type Impairment, type ImpairmentKind } from '../image/impairment.ts';
import type { MetadataImage } from '../image/metadata-image.ts';
import type { SessionsView } from './broker-sessions.ts';
import { wrongClocks } from './clock-comparison.ts';
import { brokersWithCutLinks } from './cut-links.ts';
import { fullDisks } from './full-disks.ts';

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
};

/** Evidence changes without any change of the metadata, so the rules run at least this often. */
export const IMPAIRMENT_CHECK_MS = 1000;

/**
 * Returns a command for each broker that has gained or lost an impairment. A cause stays as it was first
 * stored, so that a changing measurement writes no metadata.
 */
export function impairmentChanges(
  evidence: ImpairmentEvidence,
  rules = IMPAIRMENT_RULES,
): readonly ControllerCommand[] {
  const { image } = evidence;
  const verdicts = IMPAIRMENT_KINDS.map((kind) => {
    const stored = impairedBrokers(image, kind);
    return { kind, stored, found: rules[kind](evidence, stored) };
  });
  return image
    .brokers()
    .filter(({ id }) => verdicts.some(({ stored, found }) => stored.has(id) !== found.has(id)))
    .map(({ id, epoch }) => {
      const impairments = verdicts
        .filter(({ found }) => found.has(id))
        .map(({ kind, stored, found }): Impairment => ({ kind, cause: stored.get(id) ?? found.get(id)! }));
      return { type: 'alterImpairments', brokerId: id, brokerEpoch: epoch, impairments };
    });
}

/** The brokers for which the metadata has an impairment of this kind, each with its cause. */
function impairedBrokers(image: MetadataImage, kind: ImpairmentKind): ReadonlyMap<BrokerId, string> {
  const causes = new Map<BrokerId, string>();
  for (const { id } of image.brokers()) {
    const impairment = image.impairments(id).find((each) => each.kind === kind);
    if (impairment !== undefined) causes.set(id, impairment.cause);
  }
  return causes;
}
