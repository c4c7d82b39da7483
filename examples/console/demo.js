#!/usr/bin/env node
// `make demo NAME=console`: runs three brokers with a console, and a shop that has some problems to find.
// Ctrl-C ends it and removes its data.
import { fileURLToPath } from 'node:url';
import { cliOf, LocalCluster } from '@tidemark/launcher';
import { runShop } from './shop.js';

const cluster = await LocalCluster.start({
  command: [cliOf(fileURLToPath(new URL('../..', import.meta.url)))],
  nodes: 3,
  listeners: ['CLIENT', 'PEER', 'CONSOLE'],
  settings: { 'cluster.id': 'demo', 'logging.level': 'warn' },
});
const interrupted = new Promise((resolve) => process.once('SIGINT', resolve).once('SIGTERM', resolve));
process.stdout.write(
  `Open http://${cluster.addresses('CONSOLE')[0]}/ and find out why the payouts are stuck. Ctrl-C ends the demo.\n`,
);
await Promise.race([runShop(cluster.addresses()), interrupted]).finally(() => cluster.dispose());
// The clients would wait for the brokers.
process.exit(0);
