// Raises the cluster's `metadata.version` if every voter and every registered broker supports the new level.
//
// Each node is asked for its highest supported level during the upgrade, instead of storing that level in the
// metadata log. A stored level would become wrong when the node is rolled back to an older release, which
// cannot withdraw it.

import { failure, isFailure, METADATA_VERSION, type Clock, type Failure, type NodeId } from '@tidemark/core';
import type { MetadataNode } from './metadata-node.ts';
import type { CallOrigin } from './peer/leader-caller.ts';
import { fetchSupportedMetadataVersion } from './peer/supported-metadata-version.ts';

export type UpgradingNode = Pick<
  MetadataNode,
  'self' | 'highestLevel' | 'image' | 'quorum' | 'peerRequests' | 'readBarrier' | 'submit'
>;

export interface UpgradeRequest {
  readonly level: number;
  /** Check everything, but change nothing. */
  readonly validateOnly: boolean;
  readonly timeoutMs: number;
}

interface NodeLevel {
  readonly nodeId: NodeId;
  /** The highest level that the node supports. Undefined if it did not respond. */
  readonly highestLevel: number | undefined;
}

/** How long a node may take to report its level, in ms. At most half of the request's time is used. */
const REPORT_TIMEOUT_MS = 5_000;

/**
 * Runs on any node. Errors: INVALID_UPDATE_VERSION if the level is lower than the current one or a node does
 * not support it, FEATURE_UPDATE_FAILED if a node did not respond or has just restarted, and those of
 * `MetadataNode.submit`.
 */
export async function upgradeMetadata(
  node: UpgradingNode,
  clock: Clock,
  { level, validateOnly, timeoutMs }: UpgradeRequest,
  origin?: CallOrigin,
): Promise<{ readonly previousLevel: number } | Failure> {
  const deadlineMs = clock.monotonicMs() + timeoutMs;
  const leftMs = (): number => deadlineMs - clock.monotonicMs();
  const barrier = await node.readBarrier(timeoutMs);
  if (isFailure(barrier)) return barrier;
  const { image, quorum } = node;
  const brokers = image.brokers().map(({ id, epoch }) => ({ brokerId: id, brokerEpoch: epoch }));
  const ids = new Set([
    ...quorum.voters.map(({ nodeId }) => nodeId),
    ...brokers.map(({ brokerId }) => brokerId as number as NodeId),
  ]);
  const reportMs = Math.min(REPORT_TIMEOUT_MS, leftMs() / 2);
  const checked = level > image.metadataVersion ? [...ids].sort((a, b) => a - b) : [];
  const nodes = await Promise.all(
    checked.map(async (nodeId) => ({
      nodeId,
      highestLevel:
        nodeId === node.self.nodeId
          ? node.highestLevel
          : await fetchSupportedMetadataVersion(node.peerRequests, nodeId, reportMs),
    })),
  );
  const command = { type: 'raiseMetadataVersion', level, brokers, validateOnly } as const;
  return obstacleTo(level, nodes) ?? node.submit(command, leftMs(), origin);
}

function obstacleTo(level: number, nodes: readonly NodeLevel[]): Failure | undefined {
  const outdated = nodes.filter(({ highestLevel = level }) => highestLevel < level);
  if (outdated.length > 0) {
    const levels = outdated.map(
      ({ nodeId, highestLevel }) => `node ${nodeId} supports up to ${highestLevel!}`,
    );
    return failure(
      'INVALID_UPDATE_VERSION',
      `${METADATA_VERSION} cannot be raised to ${level}: ${levels.join(', ')}. Upgrade all nodes first.`,
    );
  }
  const silent = nodes.filter(({ highestLevel }) => highestLevel === undefined);
  if (silent.length === 0) return undefined;
  return failure(
    'FEATURE_UPDATE_FAILED',
    `${METADATA_VERSION} cannot be raised to ${level}: there is no response from ${silent.map(({ nodeId }) => `node ${nodeId}`).join(', ')}. Start all nodes with the new version. Remove a node that is gone for good with \`tidemark cluster unregister\` and \`tidemark quorum remove-voter\`.`,
  );
}
