// The published packages. All other packages of the workspace are bundled into them.

/**
 * @typedef {object} PublishedPackage
 * @property {string} source      folder in `packages/`; its README.npm.md, or else its README.md, is published
 * @property {string} description
 * @property {readonly string[]} keywords
 * @property {Readonly<Record<string, string>>} [exports] the entry points of a library by name, from
 *   `source`; `index` is the main one
 * @property {Readonly<Record<string, string>>} [entries] files that run as a process or thread, by name, from
 *   `source`
 * @property {'command' | 'library'} kind  a library is imported; a command only runs, and has no types
 * @property {readonly string[]} [siblings] published packages that it needs at run time, in the same version
 * @property {Readonly<Record<string, string>>} [imports] subpath imports (`#name`) of the published package
 */

/**
 * In publishing order: a package comes after its siblings.
 * @type {Readonly<Record<string, PublishedPackage>>}
 */
export const published = {
  tidemark: {
    source: 'cli',
    description: "A partitioned, replicated log with Kafka's model and disk format: server and command line.",
    keywords: ['log', 'streaming', 'queue', 'kafka', 'raft', 'broker', 'cli'],
    entries: {
      'run-process': 'src/run-process.ts',
      'batch-thread-main': '../server/broker/src/process/batch-thread-main.ts',
      'md5-thread-main': '../server/object-store/src/s3/md5-thread-main.ts',
      'proto-thread-main': '../management/console/src/payloads/proto-thread-main.ts',
    },
    kind: 'command',
    imports: {
      '#batch-thread': './dist/batch-thread-main.mjs',
      '#md5-thread': './dist/md5-thread-main.mjs',
      '#proto-thread': './dist/proto-thread-main.mjs',
    },
  },
  '@tidemark/client': {
    source: 'client',
    description: 'Producer, consumer and admin client for Tidemark.',
    keywords: ['tidemark', 'log', 'streaming', 'kafka', 'producer', 'consumer', 'client'],
    exports: { index: 'src/index.ts', admin: 'src/admin.ts', testing: 'src/testing.ts' },
    kind: 'library',
  },
  '@tidemark/testing': {
    source: 'testing',
    description: 'Starts Tidemark clusters for tests, and kills, freezes and isolates their brokers.',
    keywords: ['tidemark', 'testing', 'integration-test', 'mocha', 'jest', 'vitest'],
    exports: { index: 'src/index.ts' },
    entries: { 'guard-main': 'src/guard-main.ts' },
    kind: 'library',
    siblings: ['tidemark', '@tidemark/client'],
    imports: { '#guard': './dist/guard-main.cjs', '#tidemark': 'tidemark/command' },
  },
};
