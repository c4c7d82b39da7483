// Prepares offset requests for the group state machine: adds topic ids to offsets, and splits a request that is too large for one batch.
// Contract: one response, with a result for each partition in request order.

import { isFailure } from '@tidemark/core';
import type { MetadataImage } from '@tidemark/controller';
import type { OffsetPlace } from '@tidemark/group';
import type { Asking } from '../coordinator/parked-requests.ts';
import { joinedAnswer, piecesOf, type GroupResponse, type OffsetsRequest } from './offset-pieces.ts';
import type { PieceLimits } from './offset-pieces.ts';
import { withTopic } from './offset-topics.ts';

/** Passes a request to the groups immediately. */
export type AskGroups = (request: OffsetsRequest) => Asking<GroupResponse>;

/** Nonexistent partitions fail individually. The group accepts or rejects the rest. */
export function askForExisting<Place extends OffsetPlace>(
  places: readonly Place[],
  image: MetadataImage,
  ask: (existing: readonly Place[]) => Asking<GroupResponse>,
): Asking<GroupResponse> {
  const checked = places.map((place) => withTopic(image, place));
  const asking = ask(checked.filter((each): each is Place => !isFailure(each)));
  if (!checked.some(isFailure)) return asking;
  const answer = asking.answer.then((response): GroupResponse => {
    if (!response.ok || !('partitions' in response)) return response;
    let next = 0;
    const partitions = places.map(({ topic, partition }, at) => {
      const refused = checked[at]!;
      return isFailure(refused) ? { topic, partition, outcome: refused } : response.partitions[next++]!;
    });
    return { ok: true, partitions };
  });
  return { answer, cancel: () => asking.cancel() };
}

export function askInPieces(
  request: OffsetsRequest,
  limits: PieceLimits,
  ask: AskGroups,
): Asking<GroupResponse> {
  const askings = piecesOf(request, limits).map(ask);
  if (askings.length === 1) return askings[0]!;
  const answer = Promise.all(askings.map((asking) => asking.answer)).then(joinedAnswer);
  return { answer, cancel: () => askings.forEach((asking) => asking.cancel()) };
}
