// The ports that the compose files publish on the host.
import { readFileSync } from 'node:fs';
import { expect } from 'chai';

/** Linux takes the local ports of outgoing connections from 32768 to 60999. */
const FIRST_EPHEMERAL_PORT = 32_768;

for (const name of ['docker-compose.yml', 'docker-compose.separate.yml']) {
  describe(`the ports in ${name}`, () => {
    const text = readFileSync(new URL(`../../../deploy/${name}`, import.meta.url), 'utf8');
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
