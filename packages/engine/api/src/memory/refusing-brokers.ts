// Finds the brokers that have recently refused callers for lack of memory, for the health of the cluster.

import { flag, struct } from '@tidemark/codec';
import { isFailure, type BrokerId } from '@tidemark/core';
import { requestKinds } from '@tidemark/quorum';
import { brokerCalls, callPeer } from '@tidemark/replica';
import type { NodeContext } from '../node-context.ts';
import type { QuorumContext } from '../requests/quorum/quorum-context.ts';

const responseCodec = struct<{ readonly hasRefused: boolean }>({ hasRefused: flag });
const CALL = {
  kind: requestKinds.memoryRejections,
  timeoutMs: 1_000,
  request: struct<object>({}),
  response: () => responseCodec,
};

export function serveMemoryRejections({ self, clock, metadata, streamMemory }: NodeContext): void {
  brokerCalls(
    { self, clock, requests: metadata.peerRequests, image: () => metadata.image },
    { ...CALL, handle: () => Promise.resolve({ hasRefused: streamMemory.hasRefusedRecently }) },
  );
}

/** Leaves out brokers that do not respond. */
export async function findRefusingBrokers({ metadata, streamMemory }: QuorumContext): Promise<BrokerId[]> {
  const { image, peerRequests, self } = metadata;
  const hasRefused = async (id: BrokerId): Promise<boolean> => {
    if (id === (self.nodeId as number)) return streamMemory?.hasRefusedRecently === true;
    if (peerRequests === undefined) return false;
    const response = await callPeer(peerRequests, CALL, id, {});
    return !isFailure(response) && response.hasRefused;
  };
  const ids = image.brokers().flatMap(({ id, fenced }) => (fenced ? [] : [id]));
  const rejections = await Promise.all(ids.map(hasRefused));
  return ids.filter((_, index) => rejections[index]);
}
