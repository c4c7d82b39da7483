// The ports that the compose files publish on the host, and the variables that they set.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';
import { parse } from 'yaml';

/** Linux takes the local ports of outgoing connections from 32768 to 60999. */
const FIRST_EPHEMERAL_PORT = 32_768;
/**
 * Version 0.1.0 accepts these variables, and refuses to start with an unknown one that has the prefix
 * TIDEMARK_. Give a newer setting the prefix KAFKA_. `make suite NAME=compose-upgrade` starts the real 0.1.0.
 */
const KNOWN_TO_FIRST_RELEASE = [
  'ADVERTISED_LISTENERS',
  'BROKERS',
  'CLUSTER_ID',
  'CONTROLLER_QUORUM_VOTERS',
  'LISTENERS',
  'NODE_ID',
  'PROCESS_ROLES',
  'REMOTE_BACKUP_SECRET',
  'REMOTE_LOG_STORAGE_S3_ACCESS_KEY_ID',
  'REMOTE_LOG_STORAGE_S3_ENDPOINT',
  'REMOTE_LOG_STORAGE_S3_SECRET_ACCESS_KEY',
  'REMOTE_LOG_STORAGE_URL',
].map((name) => `TIDEMARK_${name}`);

interface Compose {
  readonly services: Record<string, { readonly environment?: object }>;
}

for (const name of ['docker-compose.yml', 'docker-compose.separate.yml']) {
  const text = readFileSync(new URL(`../../../deploy/${name}`, import.meta.url), 'utf8');

  describe(`the variables in ${name}`, () => {
    it('let an operator go back to the image of 0.1.0', () => {
      const { services } = parse(text, { merge: true }) as Compose;
      const variables = Object.values(services).flatMap(({ environment = {} }) => Object.keys(environment));
      expect(variables).to.include('TIDEMARK_CLUSTER_ID');
      const unknown = variables.filter(
        (each) => each.startsWith('TIDEMARK_') && !KNOWN_TO_FIRST_RELEASE.includes(each),
      );
      expect(unknown).to.deep.equal([]);
    });
  });

  describe(`the ports in ${name}`, () => {
    const published = [...text.matchAll(/'127\.0\.0\.1:(\$\{\w+:-(\d+)\}):\d+'/g)];

    it('are different, and cannot be in use by an outgoing connection', () => {
      const ports = published.map(([, , port]) => Number(port));
      expect(ports).to.have.length.at.least(9);
      expect(new Set(ports).size).to.equal(ports.length);
      expect(Math.max(...ports)).to.be.below(FIRST_EPHEMERAL_PORT);
    });

    it('are the ports that the nodes advertise to clients on the host', () => {
      const advertised = [...text.matchAll(/(?:_HOST|CONSOLE):\/\/127\.0\.0\.1:(\$\{\w+:-\d+\})/g)].map(
        ([, port]) => port,
      );
      const forClients = published
        .map(([, port]) => port!)
        .filter((port) => /TIDEMARK_(KAFKA_|CONSOLE_)?PORT/.test(port));
      expect(advertised.sort()).to.deep.equal(forClients.sort());
    });
  });
}
