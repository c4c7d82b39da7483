// Defines the kind and the allowed imports of every package. `sync-layers.js` and the lint rules generate the import rules, TypeScript
// references and workspace dependencies from this table.
//
//   pure   synchronous; no promises, clock, randomness, I/O, `node:*`
//   ports  async, but all effects go through the injected Clock, Prng, Disk and Network
//   edge   the only packages that use `node:*`, gRPC and LevelDB
//   dev    never part of a running node

/**
 * @typedef {object} Layer
 * @property {'pure' | 'ports' | 'edge' | 'dev'} kind
 * @property {readonly string[]} imports   packages of this workspace that `src/` may import
 * @property {readonly string[]} libraries npm packages that `src/` may import
 */

/** @type {Readonly<Record<string, Layer>>} */
export const layers = {
  core: { kind: 'pure', imports: [], libraries: [] },
  record: { kind: 'pure', imports: ['core'], libraries: ['@node-rs/crc32'] },
  filter: { kind: 'pure', imports: ['core', 'record'], libraries: [] },
  raft: { kind: 'pure', imports: ['core'], libraries: [] },
  messages: { kind: 'pure', imports: ['core'], libraries: [] },
  controller: { kind: 'pure', imports: ['core', 'filter'], libraries: [] },
  replication: { kind: 'pure', imports: ['core'], libraries: [] },
  group: { kind: 'pure', imports: ['core'], libraries: [] },
  transaction: { kind: 'pure', imports: ['core'], libraries: [] },
  queue: { kind: 'pure', imports: ['core'], libraries: [] },
  schedule: { kind: 'pure', imports: ['core', 'record'], libraries: ['croner'] },
  log: { kind: 'ports', imports: ['record', 'core'], libraries: [] },
  runtime: {
    kind: 'ports',
    imports: [
      'core',
      'record',
      'filter',
      'raft',
      'controller',
      'replication',
      'group',
      'transaction',
      'queue',
      'schedule',
      'log',
    ],
    libraries: ['re2js'],
  },
  compression: {
    kind: 'edge',
    imports: ['record', 'core'],
    libraries: ['lz4-napi', '@node-rs/xxhash', 'snappy', '@bokuweb/zstd-wasm'],
  },
  api: {
    kind: 'ports',
    imports: [
      'core',
      'record',
      'messages',
      'raft',
      'controller',
      'group',
      'transaction',
      'queue',
      'schedule',
      'log',
      'runtime',
    ],
    libraries: [],
  },
  rpc: {
    kind: 'edge',
    imports: ['core', 'record', 'messages'],
    libraries: ['@grpc/grpc-js', 'protobufjs'],
  },
  kafka: {
    kind: 'edge',
    imports: ['core', 'record', 'messages', 'controller', 'group', 'transaction', 'api', 'rpc'],
    libraries: [],
  },
  client: {
    kind: 'edge',
    imports: ['rpc', 'group', 'record', 'core', 'compression'],
    libraries: ['@opentelemetry/api'],
  },
  gateway: { kind: 'edge', imports: ['core', 'messages', 'api', 'client'], libraries: [] },
  broker: {
    kind: 'edge',
    imports: [
      'core',
      'record',
      'raft',
      'controller',
      'replication',
      'group',
      'transaction',
      'log',
      'runtime',
      'messages',
      'api',
      'rpc',
      'kafka',
      'compression',
      'client',
      'gateway',
    ],
    libraries: ['@grpc/grpc-js', '@opentelemetry/api', 'jose', 'level', 'pino', 'prom-client'],
  },
  processes: { kind: 'edge', imports: [], libraries: [] },
  cli: {
    kind: 'edge',
    imports: ['client', 'broker', 'processes', 'core'],
    libraries: ['commander', 'picocolors', 'yaml'],
  },
  testing: { kind: 'edge', imports: ['processes'], libraries: [] },
  simulation: {
    kind: 'dev',
    imports: [
      'core',
      'record',
      'raft',
      'controller',
      'replication',
      'group',
      'transaction',
      'log',
      'runtime',
      'messages',
      'api',
      'rpc',
      'kafka',
      'compression',
      'broker',
      'client',
    ],
    libraries: ['@grpc/grpc-js'],
  },
  bench: { kind: 'dev', imports: ['client', 'cli'], libraries: [] },
};
