// What a node tells the active controller when the health of the cluster is requested. A report has only
// observations. The controller judges them, because most problems show only when nodes are compared.

import {
  flag,
  integer,
  listOf,
  optional,
  struct,
  text,
  type CodecValue,
  type FieldCodec,
} from '@tidemark/codec';
import type { Endpoint } from '@tidemark/controller';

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
  /** Why changed certificate files are not in use. Empty if they are. */
  reloadError: text,
});
export type ListenerStatus = CodecValue<typeof listenerCodec>;

const probeCodec = struct({
  /** After `wrong-identity`, a server has responded with the ID or the certificate of another one. */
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
  wallMs: wholeNumber,
  /** Each other node is in `reached` if it has responded to a ping, and otherwise in `unreached`. */
  reached: listOf(wholeNumber),
  unreached: listOf(wholeNumber),
  probes: listOf(struct({ nodeId: wholeNumber, listener: text, result: probeCodec })),
  listeners: listOf(listenerCodec),
  maxConnections: wholeNumber,
  settings: listOf(struct({ name: text, value: text })),
  slowFollowers: listOf(slowFollowerCodec),
  hasRefusedCallers: flag,
  /** The largest ones among the partitions that the node leads. */
  oversizedLogs: listOf(struct({ name: text, holder: text, heldBytes: wholeNumber })),
  freeDiskBytes: optional(wholeNumber),
});
export type NodeReport = CodecValue<typeof nodeReportCodec>;

export interface ClusterSurvey {
  /** Sorted by node ID. A node that is still starting has none. */
  readonly reports: readonly NodeReport[];
  /** By node ID, relative to the clock of this node. */
  readonly clockOffsetsMs: ReadonlyMap<number, number>;
}

/** The port for the sockets and certificates of a node. The simulator has none. */
export interface ListenerInspector {
  statuses(): readonly ListenerStatus[];
  /** Connects to the advertised address of a node, without logging in. It never rejects. */
  probe(nodeId: number, endpoint: Endpoint): Promise<ProbeResult>;
}
