// Three brokers with a console and a browser. The tests share them, and each uses names of its own.
import { Admin } from '@tidemark/client/admin';
import { LocalCluster, type ServerSettings } from '@tidemark/launcher';
import { expect } from 'chai';
import { FakeRegistry } from '../../../packages/management/console/test/fake-registry.ts';
import { needs } from '../../requirements.ts';
import { CLI } from '../start-server.ts';
import { BROWSER, ConsoleBrowser } from './console-browser.ts';

export interface ConsoleFixture {
  readonly cluster: LocalCluster;
  readonly brokers: string[];
  readonly admin: Admin;
  /** Shows the console of node 1. */
  readonly ui: ConsoleBrowser;
  /** Closes the client after the test. */
  readonly own: <Client extends { close(): Promise<unknown> }>(client: Client) => Client;
}

/** Like `it`. */
export type ConsoleTest = (title: string, body: (fixture: ConsoleFixture) => Promise<void>) => void;

const SETTINGS: ServerSettings = {
  'logging.level': 'warn',
  'flush.policy': 'os',
  'group.initial.rebalance.delay.ms': '0',
  'offsets.topic.num.partitions': '3',
  'transaction.state.log.num.partitions': '1',
  'share.coordinator.state.topic.num.partitions': '1',
};

/** Call this in `describe`. Without a browser, the tests are skipped. */
export function useConsole(): ConsoleTest {
  let cluster: LocalCluster | undefined;
  const registry = new FakeRegistry();
  let ui: ConsoleBrowser | undefined;
  const clients: { close(): Promise<unknown> }[] = [];
  const own: ConsoleFixture['own'] = (client) => {
    clients.push(client);
    return client;
  };
  before(async function () {
    needs(this, 'chromium', BROWSER !== undefined);
    cluster = await LocalCluster.start({
      command: [CLI],
      nodes: 3,
      listeners: ['CLIENT', 'PEER', 'CONSOLE'],
      settings: { ...SETTINGS, ...(await registry.start()) },
    });
    ui = await ConsoleBrowser.start(cluster.addresses('CONSOLE')[0]!);
  });
  afterEach(() => Promise.all(clients.splice(0).map((client) => client.close())));
  after(() => Promise.all([ui?.close(), cluster?.dispose(), registry.close()]));
  return (title, body) =>
    it(title, async () => {
      const brokers = cluster!.addresses();
      await body({ cluster: cluster!, brokers, admin: own(new Admin({ brokers })), ui: ui!, own }).finally(
        () => expect(ui!.problems.splice(0), cluster!.node(1).stderr.slice(-2_000)).to.deep.equal([]),
      );
    });
}
