import { expect } from 'chai';
import {
  brokerConfigs,
  describeProblems,
  listenerConfig,
  listenerProtocol,
  producerConfigs,
  resolveConfig,
  type BrokerConfig,
} from '@tidemark/config';

function configOf(file: string, environment: Readonly<Record<string, string>> = {}): BrokerConfig {
  const resolved = resolveConfig(brokerConfigs, { file, environment });
  if (!resolved.ok) throw new Error(describeProblems(resolved.problems));
  return resolved.config;
}

function errorOf(file: string): string {
  const resolved = resolveConfig(brokerConfigs, { file });
  return resolved.ok ? '' : describeProblems(resolved.problems);
}

const PEER = [
  'listener.security.protocol.map=CLIENT:SSL,PEER:SSL',
  'ssl.keystore.location=/c.pem',
  'ssl.truststore.location=/a.pem',
];

describe('listener security', () => {
  it('uses the settings of the listener before those of the node', () => {
    const config = configOf(
      [
        ...PEER,
        'listener.name.peer.ssl.client.auth=required',
        'node.principals=User:CN=node-*',
        'ssl.key.password=hunter2',
      ].join('\n'),
      { TIDEMARK_LISTENER_NAME_PEER_SSL_KEYSTORE_LOCATION: '/peer.pem' },
    );
    expect(listenerProtocol(config, 'CLIENT')).to.equal('SSL');
    expect(listenerProtocol(config, 'HTTP')).to.equal('PLAINTEXT');
    expect(listenerConfig(config, 'CLIENT', 'ssl.client.auth')).to.equal('none');
    expect(listenerConfig(config, 'PEER', 'ssl.client.auth')).to.equal('required');
    expect(listenerConfig(config, 'CLIENT', 'ssl.keystore.location')).to.equal('/c.pem');
    expect(listenerConfig(config, 'PEER', 'ssl.keystore.location')).to.equal('/peer.pem');
    const shown = config.entries().map(({ name, value }) => `${name}=${value}`);
    expect(shown).to.include('listener.name.peer.ssl.client.auth=required');
    expect(shown.join()).to.not.contain('hunter2');
  });

  it('rejects contradictory or insecure settings', () => {
    for (const [lines, says] of [
      [[...PEER, 'node.principals=User:CN=n'], 'any client could impersonate a node'],
      [[...PEER, 'ssl.client.auth=required'], 'node.principals'],
      [['listener.security.protocol.map=CLIENT:SSL'], 'has no certificate'],
      [['listener.security.protocol.map=CLIENT:TLS'], 'is not a security protocol'],
      [['listener.security.protocol.map=OTHER:SSL'], 'is not among listeners'],
      [['listener.security.protocol.map=HTTP:SSL'], 'does not support TLS'],
      [['listener.name.other.ssl.client.auth=none'], 'OTHER is not among listeners'],
      [['listener.name.client.log.dirs=/x'], 'unknown broker setting'],
      [['ssl.truststore.password=x'], 'PEM trust stores have no password'],
      [['sasl.enabled.mechanisms=OAUTHBEARER'], 'no keys to check tokens with'],
      [['sasl.oauthbearer.jwks.endpoint.url=https://id/jwks'], 'is not the URL of a local file'],
      [['sasl.oauthbearer.jwks.endpoint.url=file:///jwks'], 'OAUTHBEARER is not enabled'],
      [
        ['ssl.client.auth=required', 'listener.security.protocol.map=CLIENT:SSL', 'ssl.keystore.location=/c'],
        'trusts no certificate authority',
      ],
    ] as const) {
      expect(errorOf(lines.join('\n')), lines.join(' ')).to.contain(says);
    }
  });

  it('rejects TLS settings of a client that does not use TLS', () => {
    const resolved = resolveConfig(producerConfigs, { options: { 'ssl.truststore.location': '/a.pem' } });
    expect(resolved.ok ? '' : describeProblems(resolved.problems)).to.contain('Set security.protocol to SSL');
  });
});

describe('the listener of the console', () => {
  const LISTENERS = 'listeners=CLIENT://:9290,PEER://:9291,CONSOLE://:9293';
  const secured = (map: string, more = ''): string =>
    errorOf([LISTENERS, `listener.security.protocol.map=${map}`, ...PEER.slice(1), more].join('\n'));

  it('needs PEER and the broker role', () => {
    expect(errorOf(LISTENERS)).to.equal('');
    expect(errorOf('listeners=CLIENT://:9290,CONSOLE://:9293')).to.contain('Add PEER://127.0.0.1:9291');
    expect(errorOf(`${LISTENERS}\nprocess.roles=controller`)).to.contain('Move CONSOLE to a broker');
  });

  it('does not fall back to PLAINTEXT beside a secured client listener', () => {
    for (const protocol of ['SSL', 'SASL_PLAINTEXT', 'SASL_SSL'])
      expect(secured(`CLIENT:${protocol}`)).to.contain(`for CONSOLE, but CLIENT uses ${protocol}`);
    expect(errorOf('listeners=SASL_PLAINTEXT://:9092,PEER://:9291,CONSOLE://:9293')).to.contain(
      'Add CONSOLE:SASL_SSL',
    );
    expect(secured('CLIENT:SASL_SSL,CONSOLE:PLAINTEXT')).to.equal('');
  });

  it('does not take TLS for a login', () => {
    const map = 'CLIENT:SASL_SSL,CONSOLE:SSL';
    expect(secured(map)).to.contain('CONSOLE:SSL has no login');
    expect(secured(map, 'ssl.client.auth=requested')).to.contain('CONSOLE:SSL has no login');
    expect(secured(map, 'ssl.client.auth=required')).to.equal('');
    expect(secured(map, 'listener.name.console.ssl.client.auth=none')).to.equal('');
    expect(secured('CLIENT:SSL,CONSOLE:SSL')).to.equal('');
  });

  it('rejects allowed hosts that could never match', () => {
    for (const host of ['https://ops.example.com', '*', 'ops.example.com/tidemark'])
      expect(errorOf(`console.allowed.hosts=${host}`)).to.contain('is not a host');
    expect(errorOf('console.allowed.hosts=ops.example.com,ops:8443,[::1]:8080')).to.equal('');
  });
});
