import { expect } from 'chai';
import {
  advertisedListeners,
  brokerAdvertisedListeners,
  brokerConfigs,
  brokerListeners,
  describeProblems,
  hostAndPort,
  resolveConfig,
} from '@tidemark/config';

function resolved(file: string) {
  const result = resolveConfig(brokerConfigs, { file });
  if (!result.ok) throw new Error(describeProblems(result.problems));
  return { bound: brokerListeners(result.config), advertised: brokerAdvertisedListeners(result.config) };
}

function errorOf(file: string): string {
  const result = resolveConfig(brokerConfigs, { file });
  return result.ok ? '' : describeProblems(result.problems);
}

const addresses = (listeners: readonly { name: string; host: string; port: number }[]) =>
  listeners.map(({ name, host, port }) => `${name}=${hostAndPort(host, port)}`);

describe('listeners', () => {
  it('bind to all interfaces by default and advertise the host name', () => {
    const { bound, advertised } = resolved('');
    expect(addresses(bound)).to.deep.equal(['CLIENT=0.0.0.0:9290', 'PEER=0.0.0.0:9291', 'HTTP=0.0.0.0:9292']);
    expect(addresses(advertisedListeners(bound, advertised, 'box', new Map()))).to.deep.equal([
      'CLIENT=box:9290',
      'PEER=box:9291',
      'HTTP=box:9292',
    ]);
  });

  it('can advertise different addresses inside and outside a container network', () => {
    const { bound, advertised } = resolved(
      [
        'listeners=CLIENT://:9290, CLIENT_HOST://:19290, PEER://[::]:9291, HTTP://127.0.0.1:0',
        'advertised.listeners=CLIENT://tidemark-1:9290,CLIENT_HOST://localhost:29290,PEER://[fd00::1]:0',
      ].join('\n'),
    );
    const ports = new Map([
      ['CLIENT', 9290],
      ['PEER', 9291],
      ['HTTP', 40123],
    ]);
    expect(addresses(advertisedListeners(bound, advertised, 'box', ports))).to.deep.equal([
      'CLIENT=tidemark-1:9290',
      'CLIENT_HOST=localhost:29290',
      'PEER=[fd00::1]:9291',
      'HTTP=127.0.0.1:40123',
    ]);
  });

  it('cannot share a port, except port 0', () => {
    expect(errorOf('listeners=CLIENT://0.0.0.0:0,PEER://0.0.0.0:0,HTTP://0.0.0.0:0')).to.equal('');
    expect(errorOf('listeners=CLIENT://0.0.0.0:9290,PEER://0.0.0.0:9290')).to.contain(
      'CLIENT and PEER share 0.0.0.0:9290',
    );
  });

  it('are rejected with an example if they are invalid', () => {
    expect(errorOf('listeners=9290')).to.contain('for example CLIENT://0.0.0.0:9290');
    expect(errorOf('listeners=CLEINT://0.0.0.0:9092')).to.contain(
      'are called CLIENT, KAFKA, PEER, HTTP and CONSOLE',
    );
    expect(errorOf('listeners=CLIENT://0.0.0.0:70000')).to.contain('port 70000 is out of range');
    expect(errorOf('listeners=CLIENT://:1,CLIENT://:2')).to.contain('lists CLIENT twice');
    expect(errorOf('listeners=CLIENT://:1,PEER_B://:2')).to.contain('PEER cannot have a suffix');
    expect(errorOf('process.roles=controller\nlisteners=PEER://:1,KAFKA://:2')).to.contain(
      'cannot serve Kafka clients',
    );
    expect(errorOf('listeners=CLIENT://:1,KAFKA://:2,KAFKA_HOST://:3')).to.equal('');
    expect(errorOf('listeners=HTTP://:1')).to.contain('without a CLIENT listener');
  });

  it('cannot advertise an unreachable address or an unknown listener', () => {
    expect(errorOf('advertised.listeners=CLIENT://0.0.0.0:9290')).to.contain('clients cannot connect to');
    expect(errorOf('advertised.listeners=CLIENT_B://box:9290')).to.contain('CLIENT_B is not among listeners');
  });
});
