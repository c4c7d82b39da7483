// SyncGroup.

import { requests } from '@tidemark/api';
import { kafkaTypes } from '@tidemark/codec';
import { errorTable } from '@tidemark/core';
import { errorCode, defineHandler } from '../../server/handler.ts';
import { defineApi } from '../../wire/api.ts';

const { array, bytes, int16, int32, string, struct } = kafkaTypes;

export const syncGroup = defineApi({
  key: 14,
  name: 'SyncGroup',
  versions: [0, 5],
  flexibleSince: 4,
  request: {
    groupId: string,
    generationId: int32,
    memberId: string,
    groupInstanceId: string.nullable().or(null).since(3),
    protocolType: string.nullable().or(null).since(5),
    protocolName: string.nullable().or(null).since(5),
    assignments: array(struct({ memberId: string, assignment: bytes })),
  },
  response: {
    throttleTimeMs: int32.or(0).since(1),
    errorCode: int16,
    protocolType: string.nullable().or(null).since(5),
    protocolName: string.nullable().or(null).since(5),
    assignment: bytes,
  },
});

const NO_BYTES = new Uint8Array(0);
const { COORDINATOR_LOAD_IN_PROGRESS, INCONSISTENT_GROUP_PROTOCOL, REBALANCE_IN_PROGRESS } = errorTable;

export const syncGroupHandler = defineHandler(syncGroup, {
  async handle({ run, version }, request) {
    const { groupId, generationId, memberId, protocolType, protocolName } = request;
    // Required since version 5 (KIP-559).
    if (version >= 5 && (protocolType === null || protocolName === null)) {
      return { errorCode: INCONSISTENT_GROUP_PROTOCOL.code, assignment: NO_BYTES };
    }
    const synced = await run(requests.syncGroup, {
      groupId,
      generationId,
      memberId,
      groupInstanceId: request.groupInstanceId ?? '',
      protocolType: protocolType ?? '',
      protocolName: protocolName ?? '',
      assignments: [...request.assignments],
    });
    const code = errorCode(synced.error);
    return {
      // Clients do not expect COORDINATOR_LOAD_IN_PROGRESS from SyncGroup. The new coordinator knows nothing
      // of the rebalance, so REBALANCE_IN_PROGRESS tells the member to join again.
      errorCode: code === COORDINATOR_LOAD_IN_PROGRESS.code ? REBALANCE_IN_PROGRESS.code : code,
      protocolType: synced.protocolType ?? null,
      protocolName: synced.protocolName ?? null,
      assignment: synced.assignment ?? NO_BYTES,
    };
  },
  errorResponse: (_request, error) => ({ errorCode: errorCode(error), assignment: NO_BYTES }),
});
