// Proves that the command in a dialog works.
import { expect } from 'chai';
import { runInProcess } from '../start-server.ts';
import type { ConsoleFixture } from './console-fixture.ts';

/** For commands without quotes. Returns the standard output. */
export async function runTidemark({ brokers }: ConsoleFixture, command: string): Promise<string> {
  const { code, stdout, stderr } = await runInProcess([
    ...command.split(' ').slice(1),
    '--brokers',
    brokers.join(','),
  ]);
  expect(code, stderr).to.equal(0);
  return stdout;
}

/** Runs the command of the open dialog instead of submitting it. */
export async function runShownCommand(fixture: ConsoleFixture, ...flags: string[]): Promise<string> {
  const { ui } = fixture;
  const command = await ui.dialog.locator('.command code').innerText();
  await ui.click('Cancel', ui.dialog);
  return runTidemark(fixture, [command, ...flags].join(' '));
}
