// Defines the kind and the allowed imports of every package. `sync-layers.js` and the lint rules generate the import rules, TypeScript
// references and workspace dependencies from this table.
//
//   pure   synchronous; no promises, clock, randomness, I/O, `node:*`
//   ports  async, but all effects go through the injected Clock, Prng, Disk and Network
//   edge   the only packages that use `node:*`, gRPC and LevelDB
//   dev    never shipped; in `tools/` instead of `packages/`

/**
 * @typedef {object} Layer
 * @property {'pure' | 'ports' | 'edge' | 'dev'} kind
 * @property {readonly string[]} imports   packages of this workspace that `src/` may import
 * @property {readonly string[]} libraries npm packages that `src/` may import
 */

/** @type {Readonly<Record<string, Layer>>} */
export const layers = {
  core: { kind: 'pure', imports: [], libraries: [] },
  config: { kind: 'pure', imports: ['core'], libraries: [] },
  codec: { kind: 'pure', imports: ['core'], libraries: [] },
  record: { kind: 'pure', imports: ['core', 'config'], libraries: ['@node-rs/crc32'] },
  filter: { kind: 'pure', imports: ['core', 'record'], libraries: [] },
  raft: { kind: 'pure', imports: ['core', 'codec'], libraries: [] },
  messages: { kind: 'pure', imports: ['core'], libraries: [] },
  controller: { kind: 'pure', imports: ['core', 'config', 'codec', 'filter'], libraries: [] },
  replication: { kind: 'pure', imports: ['core', 'codec'], libraries: [] },
  group: { kind: 'pure', imports: ['core', 'codec'], libraries: [] },
  transaction: { kind: 'pure', imports: ['core', 'codec'], libraries: [] },
  queue: { kind: 'pure', imports: ['core', 'codec'], libraries: [] },
  schedule: { kind: 'pure', imports: ['core', 'config', 'codec', 'record'], libraries: ['croner'] },
  async: { kind: 'ports', imports: ['core'], libraries: [] },
  log: { kind: 'ports', imports: ['core', 'config', 'record'], libraries: [] },
  quorum: {
    kind: 'ports',
    imports: ['core', 'config', 'codec', 'record', 'raft', 'controller', 'async', 'log'],
    libraries: [],
  },
  replica: {
    kind: 'ports',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'filter',
      'controller',
      'replication',
      'queue',
      'schedule',
      'async',
      'log',
      'quorum',
    ],
    libraries: [],
  },
  coordinators: {
    kind: 'ports',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'filter',
      'controller',
      'group',
      'transaction',
      'queue',
      'schedule',
      'async',
      'log',
      'quorum',
      'replica',
    ],
    libraries: ['re2js'],
  },
  node: {
    kind: 'ports',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'raft',
      'controller',
      'group',
      'queue',
      'async',
      'log',
      'quorum',
      'replica',
      'coordinators',
    ],
    libraries: [],
  },
  compression: {
    kind: 'edge',
    imports: ['core', 'record'],
    libraries: ['lz4-napi', '@node-rs/xxhash', 'snappy', '@bokuweb/zstd-wasm'],
  },
  api: {
    kind: 'ports',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'raft',
      'messages',
      'controller',
      'group',
      'transaction',
      'queue',
      'schedule',
      'quorum',
      'replica',
      'coordinators',
      'node',
    ],
    libraries: [],
  },
  net: { kind: 'edge', imports: ['core', 'config'], libraries: [] },
  grpc: {
    kind: 'edge',
    imports: ['core', 'messages', 'net'],
    libraries: ['@grpc/grpc-js', 'protobufjs'],
  },
  kafka: {
    kind: 'edge',
    imports: ['core', 'record', 'messages', 'controller', 'transaction', 'api', 'net'],
    libraries: [],
  },
  client: {
    kind: 'edge',
    imports: ['core', 'config', 'codec', 'record', 'messages', 'group', 'compression', 'net', 'grpc'],
    libraries: ['@opentelemetry/api'],
  },
  gateway: { kind: 'edge', imports: ['core', 'messages', 'api', 'client'], libraries: [] },
  broker: {
    kind: 'edge',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'messages',
      'controller',
      'group',
      'log',
      'quorum',
      'replica',
      'coordinators',
      'node',
      'compression',
      'api',
      'net',
      'grpc',
      'kafka',
      'client',
      'gateway',
    ],
    libraries: ['@grpc/grpc-js', '@opentelemetry/api', 'jose', 'level', 'pino', 'prom-client'],
  },
  launcher: { kind: 'edge', imports: [], libraries: [] },
  cli: {
    kind: 'edge',
    imports: ['core', 'config', 'client', 'broker', 'launcher'],
    libraries: ['commander', 'picocolors', 'yaml'],
  },
  testing: { kind: 'edge', imports: ['launcher'], libraries: [] },
  simulation: {
    kind: 'dev',
    imports: [
      'core',
      'config',
      'record',
      'raft',
      'messages',
      'controller',
      'group',
      'transaction',
      'log',
      'quorum',
      'replica',
      'coordinators',
      'node',
      'compression',
      'net',
      'grpc',
      'kafka',
      'client',
      'broker',
    ],
    libraries: ['@grpc/grpc-js'],
  },
  bench: { kind: 'dev', imports: ['client', 'cli'], libraries: [] },
};

/** The folder of a package, from the root of the repository. */
export const folderOf = (name) => `${layers[name].kind === 'dev' ? 'tools' : 'packages'}/${name}`;
