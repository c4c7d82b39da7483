// The walk-throughs of the README and the deployment page, without Docker and grpcurl: three local processes
// stand in for the containers, and `buf` sends the gRPC requests. pip takes the dependencies from
// `make client-tools`.
import { expect } from 'chai';
import { hasClientTools, PYTHON } from '../../clients/toolchains.ts';
import { eventually } from '../../eventually.ts';
import { needs } from '../../requirements.ts';
import { Cluster, ONLY_KILLS_FAIL_OVER } from '../cluster.ts';
import { cleanEnvironment, CLI } from '../start-server.ts';
import { followReadme } from './walk-through.ts';

const PRELUDE = `
make() { :; }
docker() { [ "$1 $2 $3 $4 $5" = 'compose exec -T node1 tidemark' ] && "${process.execPath}" "${CLI}" "\${@:6}"; }
python3() { :; }
.venv/bin/pip() { "${PYTHON}" -m pip "$@" --no-index --no-build-isolation --no-deps --target .; }
.venv/bin/python() { "${PYTHON}" "$@"; }
grpcurl() {
  local buf=node_modules/.bin/buf request=$5 address=$6 method=$7
  $buf convert proto --type "tidemark.v1.\${method##*/}Request" --from '-#format=txtpb' --to '-#format=json' <<<"$request" |
    $buf curl --protocol grpc --http2-prior-knowledge -d @- "http://$address/$method"
}`;

describe('the walk-throughs with the compose cluster @extended', () => {
  let cluster: Cluster;

  beforeEach(async () => {
    const settings = {
      ...ONLY_KILLS_FAIL_OVER,
      'group.initial.rebalance.delay.ms': '0',
      'offsets.topic.num.partitions': '1',
      'transaction.state.log.num.partitions': '1',
      'share.coordinator.state.topic.num.partitions': '1',
    };
    cluster = await Cluster.start({ nodes: [{ id: 1 }, { id: 2 }, { id: 3 }], settings, hasHttp: true });
  });
  afterEach(function () {
    if (this.currentTest?.state === 'failed') process.stderr.write(cluster.stderr);
  });
  afterEach(() => cluster.dispose());

  async function standIn(command: string, run: (command: string) => Promise<string>): Promise<boolean> {
    const { server } = cluster.node(3);
    if (command.startsWith('rpc ')) {
      // buf prints JSON, in which values are base64.
      const output = await run(command.replace(/ \| grep .*/, ''));
      expect(output)
        .to.match(/"offset"/)
        .and.not.match(/"error"/);
    } else if (command === 'docker compose stop node3') await server.stop();
    else if (command === 'docker compose kill node3') {
      await server.kill();
      // A reader types the next command after the failover.
      const admin = cluster.admin();
      await eventually('node 3 has left the in-sync replicas', async () => {
        const topics = await Promise.all(['orders', 'payments'].map((name) => admin.topics.describe(name)));
        const partitions = topics.flatMap((topic) => topic.partitions);
        return partitions.every(({ inSyncReplicas }) => inSyncReplicas.length === 2) || undefined;
      });
    } else if (command === 'tidemark cluster health')
      await eventually('the cluster is healthy', () => run(command).catch(() => undefined));
    else if (command === 'docker compose up -d --wait node3') {
      await server.restart();
      await eventually(
        'node 3 is healthy',
        async () => (await fetch(`http://${server.listeners.HTTP!}/readyz`)).ok || undefined,
      );
    } else return command === 'docker compose up -d --build --wait';
    return true;
  }

  const follow = (page: string): Promise<number> =>
    followReadme({
      page,
      address: cluster.node(1).address,
      environment: { ...cleanEnvironment(), TIDEMARK_BROKERS: cluster.addresses().join(',') },
      prelude: PRELUDE,
      standIn,
    });

  it('prints what the README shows', async function () {
    needs(this, 'client-tools', await hasClientTools());
    expect(await follow('README.md')).to.be.above(12);
  });

  it('prints what the deployment page shows', async () => {
    expect(await follow('docs/operations/deployment.md')).to.be.above(15);
  });
});
