// Defines the kind and the allowed imports of every package. `sync-layers.js` and the lint rules generate the
// import rules, TypeScript references and workspace dependencies from this table.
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
  delivery: {
    kind: 'ports',
    imports: [
      'core',
      'config',
      'codec',
      'record',
      'filter',
      'controller',
      'group',
      'queue',
      'schedule',
      'async',
      'quorum',
      'replica',
      'coordinators',
    ],
    libraries: [],
  },
  backup: {
    kind: 'ports',
    imports: [
      'core',
      'config',
      'codec',
      'record',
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
    ],
    libraries: [],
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
      'delivery',
      'backup',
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
      'delivery',
      'node',
    ],
    libraries: [],
  },
  net: { kind: 'edge', imports: ['core', 'config', 'async'], libraries: [] },
  'object-store': {
    kind: 'edge',
    imports: ['core', 'config', 'async'],
    libraries: ['@aws-sdk/credential-provider-node', '@rgrove/parse-xml', 'aws4'],
  },
  grpc: {
    kind: 'edge',
    imports: ['core', 'messages', 'async', 'net'],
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
  http: {
    kind: 'edge',
    imports: ['core', 'config', 'messages', 'async', 'net', 'grpc'],
    libraries: ['@bufbuild/protobuf', '@grpc/grpc-js'],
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
    libraries: ['@opentelemetry/api', 'lossless-json'],
  },
  gateway: {
    kind: 'edge',
    imports: ['core', 'codec', 'record', 'messages', 'async', 'replica', 'api', 'grpc', 'client'],
    libraries: [],
  },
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
      'node',
      'compression',
      'api',
      'net',
      'object-store',
      'grpc',
      'kafka',
      'http',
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
    libraries: ['@peculiar/x509', 'commander', 'pg', 'picocolors', 'prom-client', 'reflect-metadata', 'yaml'],
  },
  testing: { kind: 'edge', imports: ['client', 'launcher'], libraries: [] },
  simulation: {
    kind: 'dev',
    imports: [
      'core',
      'config',
      'async',
      'record',
      'raft',
      'messages',
      'controller',
      'group',
      'queue',
      'transaction',
      'log',
      'quorum',
      'replica',
      'tiering',
      'backup',
      'coordinators',
      'node',
      'api',
      'compression',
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
    imports: ['config', 'object-store', 'grpc', 'client', 'cli', 'launcher', 'harness'],
    libraries: ['@grpc/grpc-js', '@grpc/proto-loader', 'kafkajs', 'pg', 'playwright-core'],
  },
};

/**
 * The folders in `packages/` with their packages, from the bottom up. A package may import only from its own
 * folder and from lower ones. Each published package is a folder of its own. See `packages/README.md`.
 */
const folders = {
  foundation: ['core', 'config', 'codec', 'record', 'filter', 'messages', 'async', 'compression'],
  'state-machines': ['raft', 'controller', 'replication', 'group', 'transaction', 'queue', 'schedule'],
  engine: ['log', 'quorum', 'replica', 'tiering', 'coordinators', 'delivery', 'backup', 'node', 'api'],
  transport: ['net', 'grpc'],
  client: ['client'],
  management: ['operations', 'console', 'console-ui', 'launcher'],
  server: ['broker', 'kafka', 'http', 'gateway', 'object-store'],
  cli: ['cli'],
  testing: ['testing'],
};
const FOLDER_ORDER = [...Object.keys(folders), 'tools'];

/** Returns the entry of `FOLDER_ORDER` that contains a package. */
function findTopFolder(name) {
  if (layers[name].kind === 'dev') return 'tools';
  const folder = Object.keys(folders).find((each) => folders[each].includes(name));
  if (folder === undefined) throw new Error(`Add the package ${name} to a folder in tools/build/layers.js.`);
  return folder;
}

/** The folder of a package, from the root of the repository. */
export function folderOf(name) {
  const folder = findTopFolder(name);
  if (folder === 'tools') return `tools/${name}`;
  return folder === name ? `packages/${name}` : `packages/${folder}/${name}`;
}

/** Lists the packages in higher folders. Lint rejects their imports even if the table above names them. */
export function packagesAbove(name) {
  const level = (each) => FOLDER_ORDER.indexOf(findTopFolder(each));
  return Object.keys(layers).filter((other) => level(other) > level(name));
}
