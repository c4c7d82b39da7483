// `make suite NAME=clients`: runs the examples in Python, Go and Java against a server. Prints `skipped` for languages that are not installed.
import { mkdir } from 'node:fs/promises';
import { fileURLToPath } from 'node:url';
import { defineScenario } from '@tidemark/harness';
import { startServer } from '../integration/start-server.ts';
import { examples, isAvailable, processed } from './examples.ts';

const CACHE = fileURLToPath(new URL('../../node_modules/.cache/examples', import.meta.url));
const ORDERS = 'order 1, order 2, order 3';

export const scenario = defineScenario({
  summary: 'The client examples (needs Python, Go or Java)',
  options: {},
  run,
});

async function run(): Promise<void> {
  for (const [language, example] of Object.entries(examples)) {
    if (!(await isAvailable(example))) {
      console.log(`${language}: skipped, because it is not installed`);
      continue;
    }
    const folder = `${CACHE}/${language}`;
    await mkdir(folder, { recursive: true });
    const command = await example.build(folder);
    const server = await startServer();
    try {
      const created = await server.cli(['topic', 'create', 'orders']);
      if (created.code !== 0) throw new Error(created.stderr);
      // The second run gets only its own orders, because those of the first are acknowledged.
      for (const run of ['first', 'second']) {
        const seen = (await processed(command, server.address)).join(', ');
        if (seen !== ORDERS)
          throw new Error(`${language}, ${run} run: processed "${seen}" instead of "${ORDERS}"`);
      }
      console.log(`${language}: passed`);
    } finally {
      await server.dispose();
    }
  }
}
