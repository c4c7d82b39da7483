// The definition of ClusterService for servers. Many clients get the same topics, so each is encoded once.

import type { ServiceDefinition } from '@grpc/grpc-js';
import type { GetMetadataResponse, TopicMetadata, WatchMetadataResponse } from '@tidemark/messages';
import { clusterService } from '../definitions.ts';
import { WatchMetadataResponseField } from '../generated/wire-numbers.ts';
import { MessageWriter } from '../protobuf-wire.ts';
import { acceptingEncoded } from '../service-codecs.ts';
import { withDecodeLimits, type DecodeLimits } from './decode-limits.ts';

const encode: (response: GetMetadataResponse) => Buffer = clusterService.GetMetadata.responseSerialize;

/** Map from a frozen topic, which the handlers share and never change, to its field in a response. */
const encodedTopics = new WeakMap<TopicMetadata, Uint8Array>();

function topicField(topic: TopicMetadata): Uint8Array {
  let bytes = encodedTopics.get(topic);
  if (bytes !== undefined) return bytes;
  bytes = encode({ topics: [topic] });
  // The copy does not keep the pooled buffer of the encoder alive.
  if (Object.isFrozen(topic)) encodedTopics.set(topic, new Uint8Array(bytes));
  return bytes;
}

/** Concatenated protobuf messages decode as one message with the elements of all their lists. */
function encodeMetadata({ topics = [], ...others }: GetMetadataResponse): Buffer {
  return Buffer.concat([encode(others), ...topics.map(topicField)]);
}

function encodeWatchResponse({ metadata, onlyChanges = false }: WatchMetadataResponse): Buffer {
  const writer = new MessageWriter();
  writer.presentBytes(WatchMetadataResponseField.metadata, encodeMetadata(metadata ?? {}));
  writer.bool(WatchMetadataResponseField.onlyChanges, onlyChanges);
  return writer.finish().toBuffer();
}

export function serverClusterService(entries?: DecodeLimits['entries']): ServiceDefinition {
  const service = {
    ...clusterService,
    GetMetadata: { ...clusterService.GetMetadata, responseSerialize: acceptingEncoded(encodeMetadata) },
    WatchMetadata: { ...clusterService.WatchMetadata, responseSerialize: encodeWatchResponse },
  };
  return withDecodeLimits(service, { entries });
}
