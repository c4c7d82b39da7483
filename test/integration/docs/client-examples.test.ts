// Runs the programs of docs/reference/stubs.md. `make suite NAME=clients` also runs those in Java.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'chai';
import { connect } from '@tidemark/client';
import { checks, startFixture, type Fixture } from '../../clients/example-checks.ts';
import { buildExample } from '../../clients/examples.ts';

const PAGE = new URL('../../../docs/reference/stubs.md', import.meta.url);

describe('the page about generated stubs', () => {
  it('shows only code from the example that it links before each block', () => {
    const page = readFileSync(PAGE, 'utf8');
    const blocks = [...page.matchAll(/\(([^()]+)\):\n\n```js\n(.*?)```/gs)];
    expect(blocks).to.have.length(page.match(/^```(python|go|java|js)$/gm)!.length);
    for (const [, link, code] of blocks) expect(readFileSync(new URL(link!, PAGE), 'utf8')).to.contain(code);
  });

  describe('the example in Node @extended', () => {
    let folder: string;
    let fixture: Fixture | undefined;

    before(async () => {
      folder = mkdtempSync(join(tmpdir(), 'tidemark-example-'));
      fixture = await startFixture(folder, await buildExample('node', folder));
    });
    after(async () => {
      await fixture?.stop();
      rmSync(folder, { recursive: true, force: true });
    });

    for (const [title, check] of Object.entries(checks)) it(title, () => check(fixture!));

    it('uses TLS with an IP address, but only if the certificate contains it', async () => {
      const { address, cli, start } = fixture!;
      await cli('topic create addressed -p 1');
      const sendTo = (host: string) =>
        start('send addressed ann order', { BROKER_ADDRESS: address.replace('localhost', host) });
      for (const host of ['127.0.0.1', 'ipv4:0.0.0.0:1,127.0.0.1']) {
        const sender = sendTo(host);
        expect(await sender.end(), sender.stderr).to.equal(0);
        // Before Node 26, an IP address as the server name causes only this warning.
        expect(sender.stderr).not.to.contain('DEP0123');
      }
      // This address also leads to the local host.
      const refused = sendTo('0.0.0.0');
      await refused.until(() => refused.stderr.includes('ERR_TLS_CERT_ALTNAME_INVALID'));
      await refused.end('SIGKILL');
    });

    it('runs each job once although its result is lost, and reports a failure', async () => {
      const { openAddress, proxy, start } = fixture!;
      await using tidemark = connect(openAddress);
      const mails = tidemark.queue('mails', { attempts: 2, backoff: 0 });
      await mails.add({ to: 'nobody' });
      const worker = start('work mails');
      await worker.until(async () => (await mails.list('dead')).length === 1);
      expect((await mails.list('dead'))[0]!.lastError).to.contain('invalid address: nobody');
      proxy.lose('requests');
      await mails.add({ to: 'ann@example.com' }, { id: 'ann' });
      await worker.until(() => worker.lines.length > 0);
      proxy.cut();
      await worker.until(async () => (await mails.find('ann'))?.state === 'completed');
      expect(await worker.end('SIGTERM'), worker.stderr).to.equal(0);
      expect(worker.lines).to.deep.equal(['sent to ann@example.com']);
    });
  });
});
