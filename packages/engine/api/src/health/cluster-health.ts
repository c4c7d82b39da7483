// Lists the reasons why a cluster is unhealthy, each with a suggested fix. It is a pure function of the
// metadata, the quorum status and the reports of the nodes.

import type { ClusterSummary } from '@tidemark/messages';
import { addressFindings } from './advertised-addresses.ts';
import { certificateReasons } from './certificate-reasons.ts';
import { clockReasons } from './clock-reasons.ts';
import { clusterSummary } from './cluster-summary.ts';
import { fitnessReasons } from './fitness-reasons.ts';
import type { HealthInputs, HealthProblem, HealthReason } from './health-reason.ts';
import { partitionHealth } from './partition-health.ts';
import { partitionReasons } from './partition-reasons.ts';
import { hostReasons, quorumReasons } from './quorum-reasons.ts';
import { repairReasons } from './repair-reasons.ts';
import { resourceReasons } from './resource-reasons.ts';
import { settingReasons } from './shared-settings.ts';
import { slowFollowerReasons } from './slow-followers.ts';
import { stateReasons } from './state-reasons.ts';
import { restoreReasons, tieringReasons } from './tiering-reasons.ts';
import {
  brokenLinkReasons,
  brokenLinks,
  unavailableNodeIds,
  unavailableNodeReasons,
} from './unavailable-nodes.ts';

export interface ClusterHealth {
  /** The problems found. Root causes come first, then other critical problems, then warnings. */
  readonly reasons: readonly HealthReason[];
  readonly notes: readonly string[];
  /**
   * The active brokers for which no connectivity problem was found, so clients should be able to reach them.
   */
  readonly reachableBrokerIds: readonly number[];
  readonly summary: ClusterSummary;
}

/**
 * Root causes, in the order in which they are reported. Each can cause the problems after it in this list,
 * and most unlisted problems.
 */
const CAUSES: readonly HealthProblem[] = [
  'hanging-disks',
  'full-disks',
  'broken-links',
  'no-controller',
  'unavailable-nodes',
];

const rank = ({ what, severity }: HealthReason): number =>
  CAUSES.includes(what) ? CAUSES.indexOf(what) : CAUSES.length + (severity === 'critical' ? 0 : 1);

export function clusterHealth(inputs: HealthInputs): ClusterHealth {
  const { image, config, unopened } = inputs;
  const unavailable = unavailableNodeIds(inputs);
  const partitions = partitionHealth(image, config, unopened);
  const addresses = addressFindings(inputs);
  const reasons = [
    ...resourceReasons(inputs),
    ...stateReasons(inputs),
    ...brokenLinkReasons(inputs),
    ...unavailableNodeReasons(inputs, unavailable, partitions),
    ...quorumReasons(inputs),
    ...fitnessReasons(inputs),
    ...certificateReasons(inputs),
    ...addresses.reasons,
    ...slowFollowerReasons(inputs),
    ...settingReasons(inputs),
    ...clockReasons(inputs),
    ...hostReasons(inputs),
    ...partitionReasons(inputs, partitions),
    ...repairReasons(inputs),
    ...tieringReasons(inputs),
    ...restoreReasons(inputs),
  ];
  const explained = new Set([...unavailable, ...addresses.faultyBrokerIds, ...brokenLinks(inputs).flat()]);
  return {
    reasons: reasons.sort((one, other) => rank(one) - rank(other)),
    notes: addresses.notes,
    reachableBrokerIds: image
      .brokers()
      .map(({ id }) => id)
      .filter((id) => image.isActive(id) && !explained.has(id)),
    summary: clusterSummary(inputs, unavailable),
  };
}
