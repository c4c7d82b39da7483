// The loads of the overload test. Each name is also a kind of calls of its generator.

interface CallLoad {
  /** `go` is `tools/bench/load/streams`, and `node` is `node-generator.ts`. */
  readonly generator: 'go' | 'node';
  /** If this is false, any number of the load's own calls may fail, as long as it harms no other client. */
  readonly hasTargets: boolean;
  /** The load connects to a listener with TLS and passwords. */
  readonly isSecure?: boolean;
  /** The nodes have the slow disk of the harness. They are then processes, even with `--containers`. */
  readonly hasSlowDisk?: boolean;
  /** The partitions of the load's topic, if it needs more than the usual few. */
  readonly partitions?: number;
  /** The load writes to the HTTP API. Its topic is compared with its statuses at the end. */
  readonly isHttp?: boolean;
}

const GO_WRITES: CallLoad = { generator: 'go', hasTargets: true };
const KEYED_WRITES: CallLoad = { ...GO_WRITES, hasSlowDisk: true, partitions: 200 };
const KEYED_POSTS: CallLoad = { ...KEYED_WRITES, isHttp: true };
const NODE_WRITES: CallLoad = { generator: 'node', hasTargets: true };
const HARMLESS: CallLoad = { generator: 'go', hasTargets: false };
const HARMLESS_SECURE: CallLoad = { ...HARMLESS, isSecure: true };

export const CALL_LOADS = {
  produce: GO_WRITES,
  'produce-ids': GO_WRITES,
  'produce-keys': KEYED_WRITES,
  'post-keys': KEYED_POSTS,
  'post-keys-http2': KEYED_POSTS,
  jobs: GO_WRITES,
  transactions: GO_WRITES,
  'new-transactions': GO_WRITES,
  'node-send': NODE_WRITES,
  'node-jobs': NODE_WRITES,
  'node-transactions': NODE_WRITES,
  'kafka-produce': GO_WRITES,
  'kafka-transactions': GO_WRITES,
  readers: HARMLESS,
  admin: HARMLESS,
  connections: HARMLESS,
  handshakes: HARMLESS_SECURE,
  logins: HARMLESS_SECURE,
  'wrong-logins': HARMLESS_SECURE,
};

export type CallLoadName = keyof typeof CALL_LOADS;

export const LOADS = [...(Object.keys(CALL_LOADS) as CallLoadName[]), 'restart'] as const;
