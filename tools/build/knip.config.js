// Options of knip, which finds unused files, exports and dependencies. It reads the `exports` of each
// package, but not the Makefile. A file that is started by its path must be listed as an entry.
const ENTRIES = ['test/**/*.test.ts', 'src/**/*main.{ts,cts,tsx}', '**/generate{,-*}.{js,ts}'];

export default {
  // A package's index may export only what another package or a test uses.
  includeEntryExports: true,
  // Programs such as Helm do not come from npm. Subpaths such as `#guard` are only resolved to start a
  // process or thread, which knip does not see.
  exclude: ['binaries', 'subpaths'],
  ignoreIssues: {
    // The generator writes types for every message and service.
    'packages/{foundation/messages,transport/grpc}/src/generated/**': ['files', 'exports', 'types'],
    // Imports lead knip to the JavaScript that these files describe.
    '**/{engine,pages}.d.ts': ['files', 'exports'],
  },
  workspaces: {
    '.': {
      entry: [
        '{test,tools}/**/*.test.ts',
        'examples/*/{demo,replier}.js',
        'examples/shop/{mail-provider,mailer/main,mailer/mailer.test}.mjs',
        'examples/{node,tutorials/*}/*.{js,mjs}',
        'test/clients/drivers/node/main.ts',
        'test/compatibility/write-fixtures.ts',
        'test/deploy/{compose/kafka-client,kubernetes/client-process}.js',
        'test/follower-reads/consumers/*.ts',
        'tools/{chaos,release/*}/main.ts',
        'tools/chaos/kafka/clients/client.ts',
        'tools/build/{sync-*,bundle-*,console-screenshots,pack,publish,run-tests,test-worker}.js',
        'tools/build/{oxlint.*,lint-plugin,typedoc-plugin,wrap-comments}.js',
      ],
      // Other programs load the exports of these entries.
      includeEntryExports: false,
      // The Makefile and CONTRIBUTING.md run these.
      ignoreDependencies: [
        'c8',
        'oxlint',
        'oxlint-tsgolint',
        'tsx',
        'typedoc-plugin-missing-exports',
        'typescript-native',
      ],
    },
    'packages/**': { entry: ENTRIES },
    'tools/*': { entry: ENTRIES },
    // Its packages need not be installed. It copies the files of these two by their paths.
    'tools/site': {
      entry: ['build.js', '.vitepress/{config,theme/index}.js'],
      includeEntryExports: false,
      ignoreDependencies: ['@mermaid-js/tiny', 'swagger-ui-dist'],
    },
    // Its index is published.
    'packages/testing': { entry: ENTRIES, includeEntryExports: false },
    // It loads the files of this package by their paths.
    'packages/foundation/compression': { entry: ENTRIES, ignoreDependencies: ['@bokuweb/zstd-wasm'] },
    'tools/bench': {
      entry: [...ENTRIES, 'src/groups/{join,queue}-load.ts', 'src/tiering/live-probe.ts'],
      // The benchmark installs these when it runs.
      ignoreDependencies: ['@nats-io/jetstream', '@nats-io/transport-node'],
    },
  },
};
