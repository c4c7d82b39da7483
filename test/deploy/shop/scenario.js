// `make suite NAME=shop`: starts examples/shop with one `docker compose up`, crashes a broker, the database
// and each service under orders, and checks the books. The result says whether it has used the official
// images.
import { Buffer } from 'node:buffer';
import { defineScenario, Skipped } from '@tidemark/harness';
import { freePorts } from '@tidemark/launcher';
import { missingEngine, Project } from '../compose/engine.js';
import { run, step, until } from '../compose/steps.js';
import { buildStandIns } from './stand-ins.js';
import { checkBooks, orderThroughCrashes } from './trial.ts';

export const scenario = defineScenario({
  summary: 'The example shop with its compose file, while its parts crash (needs Docker)',
  options: {},
  run: testShop,
});

async function canPull(stop) {
  const limit = AbortSignal.timeout(300_000);
  const pull = run(['docker', 'pull', 'postgres:17'], { signal: AbortSignal.any([stop, limit]) });
  return pull.then(Boolean, () => false);
}

async function testShop(_, { signal: stop, defer }) {
  const missing = await missingEngine(stop);
  if (missing !== undefined) throw new Skipped(`Docker with compose is not available. ${missing}`);
  let override;
  if (!(await canPull(stop))) {
    await step(
      'build stand-ins, because the official images cannot be pulled',
      900_000,
      stop,
      async (signal) => {
        override = await buildStandIns(signal);
      },
    );
  }
  const [port, mailPort] = await freePorts(2);
  Object.assign(process.env, { SHOP_PORT: `${port}`, MAIL_PORT: `${mailPort}` });
  const name = `tidemark-shop-${process.pid}`;
  const file = '../examples/shop/compose.yml';
  const project = await Project.make({ file, override, name, image: `tidemark:shop-${process.pid}` });
  defer(async () => {
    await project.compose(['down', '-v', '--rmi', 'local', '--timeout', '5']);
    await run(['docker', 'image', 'rm', project.environment.TIDEMARK_IMAGE], { codes: [0, 1] });
  });

  const psql = ['exec', '-T', 'postgres', 'psql', '-U', 'shop', '-Atc'];
  const shop = {
    url: `http://127.0.0.1:${port}/`,
    mailUrl: `http://127.0.0.1:${mailPort}/`,
    brokers: project.brokers,
    query: async (sql) => (await project.compose([...psql, sql])).stdout,
    async crash(part) {
      // Plain `docker` acts sooner than `docker compose`, which would also start the dependencies again.
      const container = `${name}-${part === 'broker' ? 'node1' : part}-1`;
      for (const command of ['kill', 'wait', 'start']) await run(['docker', command, container]);
    },
  };
  let confirmed, books;
  try {
    await step('docker compose up', 1_800_000, stop, async (signal) => {
      await project.compose(['up', '--build', '-d'], { signal, show: process.env['VERBOSE'] !== undefined });
      await until('the page', signal, async () => {
        // Docker closes connections until the service listens, after which a fetch can wait forever.
        const response = await fetch(shop.url, { signal: AbortSignal.timeout(5_000) });
        return (await response.text()).includes('<form>');
      });
    });
    await step('order while each part crashes', 600_000, stop, async () => {
      confirmed = await orderThroughCrashes(shop);
    });
    await step('check the books', 300_000, stop, async () => (books = await checkBooks(shop, confirmed)));
    await step('the page gets the updates of every broker', 120_000, stop, async (signal) => {
      for (let attempt = 0; attempt < 20; attempt++) await requireUpdate(shop, confirmed.at(-1), signal);
    });
  } catch (error) {
    const logs = await project.compose(['logs', '--no-color', '--tail', '15'], { codes: [0, 1] });
    process.stdout.write(logs.stdout);
    throw error;
  }
  return { passed: true, detail: `${books}; with ${override ? 'stand-ins for ' : ''}the official images` };
}

/** The web service chooses a broker at random for each stream. */
async function requireUpdate(shop, id, signal) {
  let text = '';
  for await (const chunk of (await fetch(`${shop.url}updates`, { signal })).body) {
    text += Buffer.from(chunk).toString();
    if (text.includes(id)) return;
  }
  throw new Error(`the stream has ended without order ${id}: ${text.slice(-200)}`);
}
