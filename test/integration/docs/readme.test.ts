// The README's walk-through without Docker and grpcurl: three local processes stand in for the containers,
// and `buf` sends the gRPC requests. pip takes the dependencies from `make client-tools`.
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

describe('the walk-through of the README @extended', () => {
  let cluster: Cluster;

  before(async () => {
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
  after(() => cluster.dispose());

  async function standIn(command: string, run: (command: string) => Promise<string>): Promise<boolean> {
    const { server } = cluster.node(3);
    if (command.startsWith('rpc ')) {
      // buf prints JSON, in which values are base64.
      const output = await run(command.replace(/ \| grep .*/, ''));
      expect(output)
        .to.match(/"offset"/)
        .and.not.match(/"error"/);
    } else if (command === 'docker compose stop node3') await server.stop();
    else if (command === 'docker compose up -d --wait node3') {
      await server.restart();
      await eventually(
        'node 3 is healthy',
        async () => (await fetch(`http://${server.listeners.HTTP!}/readyz`)).ok || undefined,
      );
    } else return command === 'docker compose up -d --build --wait';
    return true;
  }

  it('prints what the README shows', async function () {
    needs(this, 'client-tools', await hasClientTools());
    const environment = { ...cleanEnvironment(), TIDEMARK_BROKERS: cluster.addresses().join(',') };
    const commands = await followReadme({
      address: cluster.node(1).address,
      environment,
      prelude: PRELUDE,
      standIn,
    });
    expect(commands).to.be.above(12);
  });
});
