// Encoding of the reachability messages: version, type, fields. Contract: nodes ignore unreadable messages.

import { FieldReader, FieldWriter, integer, listOf, MalformedRecord, struct } from '@tidemark/codec';
import type { UnresponsiveBroker } from '@tidemark/controller';
import { MAX_INT32, type BrokerEpoch, type BrokerId } from '@tidemark/core';

export type ReachabilityMessage =
  | { readonly type: 'probe' }
  /** Sent immediately in response to a probe. */
  | { readonly type: 'response' }
  /**
   * Sent by all nodes to the active controller: the brokers that do not respond to probes. Replaces the
   * previous report.
   */
  | { readonly type: 'report'; readonly silent: readonly UnresponsiveBroker[] };

const VERSION = 1;
/** The index of a type is its code. */
const TYPES = ['probe', 'response', 'report'] as const;
const silentBrokers = listOf(
  struct<UnresponsiveBroker>({
    brokerId: integer<BrokerId>(MAX_INT32),
    brokerEpoch: integer<BrokerEpoch>(Number.MAX_SAFE_INTEGER - 1),
  }),
);

/** Leaves the first byte free for the channel; see `PeerChannel.sendPrefixed`. */
export function encodeReachabilityMessage(message: ReachabilityMessage): Uint8Array {
  const writer = new FieldWriter(16);
  writer.byte(0);
  writer.unsigned(VERSION);
  writer.byte(TYPES.indexOf(message.type));
  if (message.type === 'report') silentBrokers.write(writer, message.silent);
  return writer.finish();
}

/** Returns undefined if the message is malformed or has another version. */
export function decodeReachabilityMessage(payload: Uint8Array): ReachabilityMessage | undefined {
  try {
    const reader = new FieldReader(payload);
    if (reader.unsigned() !== VERSION) return undefined;
    const type = TYPES[reader.byte()];
    if (type === undefined) return undefined;
    const message = type === 'report' ? { type, silent: silentBrokers.read(reader) } : { type };
    return reader.left === 0 ? message : undefined;
  } catch (error) {
    if (error instanceof MalformedRecord) return undefined;
    throw error;
  }
}
