// What a node tells the active controller when the health of the cluster is requested. A report has only
// observations. The controller judges them, because most problems show only when nodes are compared.

import {
  flag,
  integer,
  listOf,
  optional,
  struct,
  text,
  uuid,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import type { Endpoint } from '@tidemark/controller';
import type { TopicId } from '@tidemark/core';

export const wholeNumber = integer<number>(Number.MAX_SAFE_INTEGER);

const certificateCodec = struct({
  role: text as FieldCodec<'node' | 'authority'>,
  validFromMs: wholeNumber,
  validToMs: wholeNumber,
});
export type CertificateValidity = CodecValue<typeof certificateCodec>;

const listenerCodec = struct({
  name: text,
  securityProtocol: text,
  /** Each `ip:port` that the listener is bound to. */
  boundAddresses: listOf(text),
  connectionCount: wholeNumber,
  certificates: listOf(certificateCodec),
  /** The error that prevented loading changed certificate files, or an empty string if there was none. */
  reloadError: text,
});
export type ListenerStatus = CodecValue<typeof listenerCodec>;

const probeCodec = struct({
  /**
   * `wrong-identity` means that a server responded, but its ID or certificate is not that of the expected
   * node.
   */
  outcome: text as FieldCodec<'ok' | 'wrong-identity' | 'untrusted' | 'refused' | 'failed'>,
  cause: text,
  /** The `ip:port` that has accepted the connection, if it is known. */
  remoteAddress: text,
});
export type ProbeResult = CodecValue<typeof probeCodec>;

const slowFollowerCodec = struct({
  brokerId: wholeNumber,
  topic: text,
  partition: wholeNumber,
  lagMs: wholeNumber,
});
export type SlowFollower = CodecValue<typeof slowFollowerCodec>;

export const nodeReportCodec = struct({
  nodeId: wholeNumber,
  /** The time of the host, by which TLS checks certificates. */
  wallMs: wholeNumber,
  /** Each other node is in `reached` if it has responded to a ping, and otherwise in `unreached`. */
  reached: listOf(wholeNumber),
  unreached: listOf(wholeNumber),
  probes: listOf(struct({ nodeId: wholeNumber, listener: text, result: probeCodec })),
  listeners: listOf(listenerCodec),
  maxConnections: wholeNumber,
  settings: listOf(struct({ name: text, value: text })),
  slowFollowers: listOf(slowFollowerCodec),
  /** Missing unless the node was overloaded within the last minute. The heaviest owners come first. */
  overload: optional(
    struct({
      refusedCount: wholeNumber,
      maxWaitMs: wholeNumber,
      owners: listOf(struct({ owner: text, percent: wholeNumber })),
    }),
  ),
  hasRefusedCallers: flag,
  /**
   * The largest logs that are kept beyond their retention limits, among the partitions that the node leads.
   */
  oversizedLogs: listOf(struct({ name: text, holder: text, heldBytes: wholeNumber })),
  /** See `DiskStatus.freeBytes`. */
  freeDiskBytes: optional(wholeNumber),
  /** See `StateUsage`. Only brokers have it. */
  state: optional(
    struct({ usedBytes: wholeNumber, limitBytes: wholeNumber, largestKind: text, unloaded: listOf(text) }),
  ),
});
export type NodeReport = CodecValue<typeof nodeReportCodec>;

/** The log that a broker still has of an offline partition, although its replica has moved away. */
export const retiredLogCodec = struct({
  brokerId: wholeNumber,
  topicId: uuid<TopicId>(),
  partition: wholeNumber,
  logEndOffset: wholeNumber,
});
export type RetiredLogReport = CodecValue<typeof retiredLogCodec>;

/** The partitions of a broker that may lack records since it lost its journal. Only the first are named. */
export const lostJournalCodec = struct({ brokerId: wholeNumber, count: wholeNumber, first: listOf(text) });
export type LostJournalReport = CodecValue<typeof lostJournalCodec>;

export interface ClusterSurvey {
  /** The nodes' reports, sorted by node ID. A node that is still starting sends no report. */
  readonly reports: readonly NodeReport[];
  readonly retiredLogs: readonly RetiredLogReport[];
  readonly lostJournals: readonly LostJournalReport[];
}

/**
 * Gives the health check access to a node's sockets and certificates. The simulator does not implement this
 * port.
 */
export interface ListenerInspector {
  statuses(): readonly ListenerStatus[];
  /** Connects to the advertised address of a node, without logging in. It never rejects. */
  probe(nodeId: number, endpoint: Endpoint): Promise<ProbeResult>;
}
