// Builds the responses to requests that change offsets. It relies on the `api` package returning its results
// in the order of the requested partitions.

import type { ResponseError } from '@tidemark/messages';
import { errorCode } from '../../server/handler.ts';

interface Topic {
  readonly name: string;
  readonly topicId?: string;
  readonly partitions: readonly { readonly partitionIndex: number }[];
}

interface Results {
  /** Applies to all partitions. */
  readonly error?: Partial<ResponseError> | null;
  readonly results?: readonly { readonly error?: Partial<ResponseError> | null }[];
}

/** Returns the topics of the request with an error code for each partition. */
export function topicResults(topics: readonly Topic[], { error, results = [] }: Results) {
  let next = 0;
  return topics.map(({ name, topicId = '', partitions }) => ({
    name,
    topicId,
    partitions: partitions.map(({ partitionIndex }) => ({
      partitionIndex,
      errorCode: errorCode(error ?? results[next++]?.error),
    })),
  }));
}
