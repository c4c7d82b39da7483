// Defines the kind and the allowed imports of every package. `sync-layers.js` and the lint rules generate the import rules, TypeScript
// references and workspace dependencies from this table.
//
//   pure   synchronous; no promises, clock, randomness, I/O, `node:*`
//   ports  async, but all effects go through the injected Clock, Prng, Disk and Network
//   edge   the only packages that use `node:*`, gRPC and LevelDB
//   browser  runs in a browser; imports only types from other packages
//   dev    never shipped; in `tools/` instead of `packages/`

/**
 * @typedef {object} Layer
 * @property {'pure' | 'ports' | 'edge' | 'browser' | 'dev'} kind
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
  log: { kind: 'ports', imports: ['core', 'config', 'record', 'async'], libraries: [] },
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
  tiering: {
    kind: 'ports',
    imports: ['core', 'config', 'codec', 'record', 'controller', 'async', 'log', 'quorum', 'replica'],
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
      'tiering',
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
      'filter',
      'raft',
      'messages',
      'controller',
      'group',
      'transaction',
      'queue',
      'schedule',
      'async',
      'quorum',
      'replica',
      'tiering',
      'coordinators',
      'node',
    ],
    libraries: [],
  },
  net: { kind: 'edge', imports: ['core', 'config'], libraries: [] },
  'object-store': { kind: 'edge', imports: ['core', 'config'], libraries: ['@rgrove/parse-xml', 'aws4'] },
  grpc: {
    kind: 'edge',
    imports: ['core', 'messages', 'net'],
    libraries: ['@grpc/grpc-js', 'protobufjs'],
  },
  kafka: {
    kind: 'edge',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'messages',
      'controller',
      'transaction',
      'async',
      'api',
      'net',
    ],
    libraries: [],
  },
  client: {
    kind: 'edge',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'messages',
      'group',
      'async',
      'compression',
      'net',
      'grpc',
    ],
    libraries: ['@opentelemetry/api'],
  },
  gateway: { kind: 'edge', imports: ['core', 'messages', 'async', 'api', 'client'], libraries: [] },
  operations: {
    kind: 'edge',
    imports: ['core', 'config', 'record', 'filter', 'controller', 'schedule', 'async', 'grpc', 'client'],
    libraries: ['yaml'],
  },
  console: {
    kind: 'edge',
    imports: ['core', 'config', 'record', 'filter', 'async', 'net', 'client', 'operations'],
    libraries: ['#pages', 'protobufjs', 'zod'],
  },
  'console-ui': { kind: 'browser', imports: ['console'], libraries: ['preact', 'uplot'] },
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
      'async',
      'log',
      'quorum',
      'replica',
      'coordinators',
      'node',
      'compression',
      'api',
      'net',
      'object-store',
      'grpc',
      'kafka',
      'client',
      'gateway',
      'console',
    ],
    libraries: ['@grpc/grpc-js', '@opentelemetry/api', 'jose', 'level', 'pino', 'prom-client'],
  },
  launcher: { kind: 'edge', imports: [], libraries: [] },
  cli: {
    kind: 'edge',
    imports: ['core', 'config', 'record', 'async', 'net', 'client', 'operations', 'broker', 'launcher'],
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
      'tiering',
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
  harness: { kind: 'dev', imports: ['launcher'], libraries: ['commander'] },
  bench: {
    kind: 'dev',
    imports: ['config', 'object-store', 'client', 'cli', 'launcher', 'harness'],
    libraries: ['playwright-core'],
  },
};

/** The folders in `packages/`, which `packages/README.md` explains. The published packages are in none of them. */
const groups = {
  foundation: ['core', 'config', 'codec', 'record', 'filter', 'messages', 'async', 'compression'],
  'state-machines': ['raft', 'controller', 'replication', 'group', 'transaction', 'queue', 'schedule'],
  engine: ['log', 'quorum', 'replica', 'tiering', 'coordinators', 'node', 'api'],
  server: ['broker', 'net', 'grpc', 'kafka', 'gateway', 'object-store'],
  management: ['operations', 'console', 'console-ui', 'launcher'],
};

/** The folder of a package, from the root of the repository. */
export function folderOf(name) {
  if (layers[name].kind === 'dev') return `tools/${name}`;
  const group = Object.keys(groups).find((each) => groups[each].includes(name));
  return group === undefined ? `packages/${name}` : `packages/${group}/${name}`;
}
