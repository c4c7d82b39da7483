import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { commandConfig, tlsSettings } from '../src/command-config.ts';
import type { CommandIo } from '../src/command-context.ts';

describe('client settings of commands', () => {
  const folder = mkdtempSync(join(tmpdir(), 'tidemark-command-config-'));
  after(() => rmSync(folder, { recursive: true, force: true }));

  it('are read from a properties file in the format of Kafka', async () => {
    const io = {} as CommandIo;
    const file = join(folder, 'client.properties');
    writeFileSync(file, 'bootstrap.servers=elsewhere:9092\nsecurity.protocol=SASL_SSL\nsasl.username=ann\n');
    expect(await commandConfig(io, file)).to.deep.equal({
      'security.protocol': 'SASL_SSL',
      'sasl.username': 'ann',
    });
    expect(await commandConfig(io, join(folder, 'missing')).catch(String)).to.match(
      /--command-config: ENOENT/,
    );
  });

  it('enable TLS if a TLS file is given, and keep SASL', () => {
    expect(tlsSettings({})).to.deep.equal({});
    expect(tlsSettings({ tlsCa: '/ca' })).to.deep.equal({
      'security.protocol': 'SSL',
      'ssl.truststore.location': '/ca',
    });
    for (const protocol of ['SASL_PLAINTEXT', 'SASL_SSL']) {
      expect(tlsSettings({ tlsCa: '/ca' }, { 'security.protocol': protocol })).to.include({
        'security.protocol': 'SASL_SSL',
      });
    }
    expect(() => tlsSettings({ tlsKey: '/key' })).to.throw(/there is no --tls-cert/);
  });
});
