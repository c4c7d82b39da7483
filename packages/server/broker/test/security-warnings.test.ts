import { expect } from 'chai';
import { securityWarnings } from '../src/security/security-warnings.ts';
import { testConfig } from './harness.ts';

describe('warnings about insecure listeners', () => {
  const warnings = (settings: Readonly<Record<string, string>>): string =>
    securityWarnings(testConfig('/tmp', settings)).join('\n');

  it('are empty without any security, and with TLS on all listeners', () => {
    expect(warnings({})).to.equal('');
    const tls = {
      'ssl.keystore.location': '/k',
      'ssl.truststore.location': '/t',
      'ssl.client.auth': 'required',
      'node.principals': 'User:CN=node-*',
    };
    expect(warnings({ ...tls, 'listener.security.protocol.map': 'CLIENT:SSL,PEER:SSL' })).to.equal('');
  });

  it('list a PEER listener without TLS, and SASL_PLAINTEXT', () => {
    expect(warnings({ 'authorizer.class.name': 'StandardAuthorizer' })).to.match(/^PEER does not use TLS/);
    expect(warnings({ 'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT' })).to.match(
      /PEER does not use TLS.*\nCLIENT uses SASL_PLAINTEXT/,
    );
  });

  it('list a console without a login or without TLS', () => {
    const mapped = (map: string): string =>
      warnings({
        listeners: 'CLIENT://:0,PEER://:0,CONSOLE://:0',
        'ssl.keystore.location': '/k',
        'listener.security.protocol.map': map,
      });
    expect(mapped('CLIENT:SASL_SSL,CONSOLE:PLAINTEXT')).to.match(
      /CONSOLE has no login.*\nCONSOLE does not use TLS/,
    );
    expect(mapped('CONSOLE:SASL_PLAINTEXT')).to.match(/^PEER does not use TLS.*\nCONSOLE does not use TLS/);
    expect(mapped('CLIENT:SASL_SSL,CONSOLE:SASL_SSL')).to.not.contain('CONSOLE');
    expect(mapped('CONSOLE:PLAINTEXT')).to.equal('');
  });

  it('list tokens for other services', () => {
    const settings = {
      'listener.security.protocol.map': 'CLIENT:SASL_PLAINTEXT',
      'sasl.enabled.mechanisms': 'OAUTHBEARER',
      'sasl.oauthbearer.jwks.endpoint.url': 'file:///jwks.json',
    };
    expect(warnings(settings)).to.contain('sasl.oauthbearer.expected.audience');
    expect(warnings({ ...settings, 'sasl.oauthbearer.expected.audience': 'tidemark' })).to.not.contain(
      'OAUTHBEARER',
    );
  });
});
