// Runs the unit tests of examples/shop, and the shop itself in plain processes while its parts crash.
// `make suite NAME=shop` does the latter with its compose file.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'chai';
import type { Page } from 'playwright-core';
import { connect } from '@tidemark/client';
import { findPostgres, Postgres } from '@tidemark/harness';
import { Program } from '../../clients/program.ts';
import { GO_VARIABLES, hasClientTools, PYTHON, PYTHON_VARIABLES } from '../../clients/toolchains.ts';
import { CLI, SHOP, ShopProcesses } from '../../deploy/shop/processes.ts';
import { checkBooks, orderThroughCrashes } from '../../deploy/shop/trial.ts';
import { needs } from '../../requirements.ts';
import { WebSite } from '../http/web-site.ts';

async function expectSuccess(folder: string, command: readonly string[], variables = {}): Promise<void> {
  const program = new Program(command, join(SHOP, folder), variables);
  expect(await program.end(), `${program.lines.join('\n')}\n${program.stderr}`).to.equal(0);
}

describe('the example shop @extended', () => {
  let postgres: Postgres | undefined;
  before(async function () {
    needs(this, 'client-tools', await hasClientTools());
    needs(this, 'postgresql', findPostgres() !== undefined);
    postgres = await Postgres.create(findPostgres()!);
    await postgres.start();
  });
  after(() => postgres?.dispose());

  it('names the versions of Python packages that are tested', () => {
    const linesOf = (path: string): string[] => readFileSync(join(SHOP, path), 'utf8').trim().split('\n');
    expect(linesOf('../../test/clients/requirements.txt')).to.include.members(
      linesOf('web/requirements.txt'),
    );
  });

  it('passes the unit tests of the web service', async () => {
    await postgres!.run('createdb', ['unit']);
    await expectSuccess('web', [PYTHON, '-m', 'pytest', '-p', 'no:cacheprovider'], {
      ...PYTHON_VARIABLES,
      TEST_DATABASE_URL: postgres!.url('unit'),
      TIDEMARK_COMMAND: `"${process.execPath}" "${CLI}"`,
    });
  });

  it('passes the unit tests of billing', () => expectSuccess('billing', ['go', 'test'], GO_VARIABLES));

  it('passes the unit tests of the mailer', () =>
    expectSuccess('mailer', [process.execPath, '--test', 'mailer.test.mjs']));

  describe('after a broker, the database and each service have crashed under orders', () => {
    const site = new WebSite();
    let shop: ShopProcesses | undefined;
    let page: Page;
    let confirmed: string[];

    before(async function () {
      await site.start(this);
      shop = new ShopProcesses(postgres!);
      await shop.start();
      page = await site.open(shop.url);
      page.setDefaultTimeout(120_000);
      await page.getByLabel('Item').selectOption('honey');
      await page.getByLabel('Quantity').fill('3');
      await page.getByRole('button').click();
      const ownOrder = await page
        .locator('tr', { hasText: /3 × honey.*20\.70 EUR.*sent/ })
        .getAttribute('id');
      const others = await orderThroughCrashes(shop).catch((cause: unknown) => {
        throw new Error(`${String(cause)}\n${shop!.log}`, { cause });
      });
      confirmed = [ownOrder!, ...others];
    });
    after(async () => {
      await site.close();
      await shop?.stop();
    });

    it('has billed and mailed each order once', () => checkBooks(shop!, confirmed));

    it('shows every step of every order on a page that was open all the time', async () => {
      const complete = page.locator('tbody tr', { hasText: /×.*EUR.*sent/ });
      await complete.nth(confirmed.length - 1).waitFor();
      expect(await page.locator('tbody tr').count()).to.equal(confirmed.length);
      await page.getByText('(live)').waitFor();
      const folder = process.env['SCREENSHOTS'];
      if (folder !== undefined) await page.screenshot({ path: join(folder, 'shop.png') });
    });

    it('stops its workers cleanly', async () => {
      expect(await shop!.end('billing', 'SIGTERM'), shop!.log).to.equal(0);
      expect(await shop!.end('mailer', 'SIGTERM'), shop!.log).to.equal(0);
    });

    // This test comes last, because it spoils the books.
    it('fails the check of the books if an order is billed twice', async () => {
      const tidemark = connect(shop!.brokers);
      await tidemark.topic('invoices').send({ orderId: confirmed[0], cents: 2070 });
      await tidemark.close();
      const outcome = await checkBooks(shop!, confirmed).catch(String);
      expect(outcome).to.include(`the invoices are wrong. Extra: [${confirmed[0]}|2070]. Missing: [].`);
    });
  });
});
