// AdminService.UpgradeMetadataVersion: raises the cluster's `metadata.version` after all nodes have been
// upgraded.

import { isFailure, METADATA_VERSION_LEVEL } from '@tidemark/core';
import type { UpgradeMetadataVersionRequestOutput, UpgradeMetadataVersionResponse } from '@tidemark/messages';
import { upgradeMetadata } from '@tidemark/quorum';
import { onCluster } from '../../access/access-rule.ts';
import { perEntry } from '../../cost.ts';
import type { NodeContext } from '../../node-context.ts';
import { type ApiCall, defineRequest } from '../../request.ts';
import { quorumError } from '../quorum/controller-hint.ts';
import { requestTimeoutOf } from '../request-timeout.ts';

export const upgradeMetadataVersion = defineRequest({
  name: 'UpgradeMetadataVersion',
  cost: perEntry,
  allow: onCluster('alter'),
  async handle(
    context: NodeContext,
    request: UpgradeMetadataVersionRequestOutput,
    call: ApiCall,
  ): Promise<UpgradeMetadataVersionResponse> {
    const level = request.level === 0 ? METADATA_VERSION_LEVEL : request.level;
    const upgrade = { level, validateOnly: request.validateOnly, timeoutMs: requestTimeoutOf(request) };
    const outcome = await upgradeMetadata(context.metadata, context.clock, upgrade, call);
    if (isFailure(outcome)) return { error: quorumError(context, outcome) };
    return {
      level,
      previousLevel: outcome.previousLevel,
    };
  },
});
