import { expect } from 'chai';
import type { ConsoleTest } from '../console-fixture.ts';

export function testAccess(test: ConsoleTest): void {
  test('manages a user without showing or logging its password', async ({ admin, cluster, ui }) => {
    const user = 'fraud-scoring';
    const credentials = () => admin.security.describeCredentials([user]);
    await admin.security.upsertCredential({ user: 'warehouse-sync', password: 'unchanged' });
    await ui.open('access');
    await ui.see('ACLs are not enforced');
    await ui.click('Create user');
    await ui.dialog.getByLabel('Name').fill('warehouse-sync');
    await ui.dialog.getByLabel('Password').fill('tangerine one');
    await ui.click('Create user', ui.dialog);
    await ui.see('already exists', ui.dialog);
    await ui.dialog.getByLabel('Name').fill(user);
    expect(await ui.submit('Create user')).to.equal(`tidemark user create ${user} --mechanism SCRAM-SHA-256`);
    await ui.click('Change password', ui.row(user));
    await ui.dialog.getByLabel('New password').fill('tangerine two');
    expect(await ui.submit('Change password')).to.equal(`tidemark user rotate ${user} --keep-old 24h`);
    await ui.see('the old one expires', ui.row(user));
    await ui.audit('users');
    await ui.click('Revoke old password');
    await ui.submit('Revoke');
    expect((await credentials())[0]).to.not.have.property('previousExpiresAtMs');
    await ui.click('Delete', ui.row(user));
    await ui.see('0 open connections and 0 ACLs', ui.dialog);
    await ui.dialog.getByLabel('to confirm').fill(user);
    await ui.submit('Delete user');
    expect(await credentials()).to.deep.equal([]);
    expect(cluster.node(1).stderr).to.include('users/create').and.not.include('tangerine');
  });

  test('changes exactly one ACL, and explains which one decides', async ({ admin, ui }) => {
    const principal = 'User:tax-export';
    const acls = () => admin.security.describeAcls({ principal });
    await ui.open('access', { tab: 'acls' });
    await ui.click('Add ACL');
    await ui.dialog.getByLabel('User').fill('tax-export');
    await ui.dialog.getByLabel('Resource name').fill('tax-');
    await ui.dialog.getByLabel('prefix').check();
    expect(await ui.submit('Add ACL')).to.equal(
      `tidemark acl add --allow ${principal} --operation read --topic tax- --host '*' --prefixed`,
    );
    const other = { ...(await acls())[0]!, host: '10.0.4.7' };
    await admin.security.createAcls([other]);
    await ui.click('Change', ui.row(/tax-export.*any address/));
    await ui.dialog.getByLabel('Permission').selectOption('deny');
    await ui.submit('Change ACL');
    await ui.row('deny').waitFor();
    await ui.audit('acls');

    await ui.click('Check access');
    await ui.page.getByLabel('User', { exact: true }).fill('tax-export');
    await ui.page.getByLabel('Resource name').fill('tax-returns');
    await ui.click('Check');
    await ui.see('the ACLs would deny it: this ACL denies it');
    await ui.audit('check-access');
    await ui.click('ACLs');
    await ui.click('Remove', ui.row('deny'));
    await ui.submit('Remove ACL');
    expect(await acls()).to.deep.equal([other]);
  });

  test('changes one limit of a quota without rounding the others', async ({ admin, ui }) => {
    const limits = async () =>
      (await admin.security.describeQuotas()).find(({ user }) => user === 'backfill')?.values;
    await ui.open('access', { tab: 'quotas' });
    await ui.click('Add quota');
    await ui.dialog.getByLabel('User', { exact: true }).fill('backfill');
    await ui.dialog.getByLabel('Written per second').fill('1234567');
    await ui.submit('Save quota');
    await ui.click('Change', ui.row('backfill'));
    await ui.dialog.getByLabel('Read per second').fill('5MiB');
    expect(await ui.submit('Save quota')).to.equal(
      'tidemark quota set --user backfill --set consumer_byte_rate=5MiB',
    );
    expect(await limits()).to.deep.equal({ producer_byte_rate: 1_234_567, consumer_byte_rate: 5_242_880 });
    await ui.see('5 MiB');
    await ui.audit('quotas');
    await ui.click('Remove', ui.row('backfill'));
    await ui.submit('Remove quota');
    expect(await limits()).to.equal(undefined);
  });
}
