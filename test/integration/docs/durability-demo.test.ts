// Runs the short variant of `make demo NAME=durability`, and checks which settings lose and refuse records.
// Speeds are not checked.
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect } from 'chai';
import { ROOT } from './installed-project.ts';

/**
 * For each fault, the settings (`ACKS MIN-ISR FLUSH`) that have lost records, and those that have refused
 * some.
 */
function outcomesIn(output: string): readonly { lost: string[]; refused: string[] }[] {
  const tables = output.split(/^ACKS .* LOST$/m).slice(1);
  return tables.map((table) => {
    const rows = [...table.matchAll(/^(\w+) +(\d) +(\w+) +[\d.]+ s +[\d,]+ +([\d,]+) +[\d,]+ +([\d,]+)/gm)];
    expect(rows).to.have.length(6);
    const withAny = (column: number): string[] =>
      rows.filter((row) => row[column] !== '0').map((row) => row.slice(1, 4).join(' '));
    return { refused: withAny(4), lost: withAny(5) };
  });
}

function expectTradeOff(output: string): void {
  const [leader, follower, all] = outcomesIn(output);
  expect(leader!.lost).to.deep.equal(['0 2 ack', '1 2 ack']);
  expect(follower!.refused).to.deep.equal(['all 3 ack']);
  // acks=0 can lose records at any time.
  expect(['0 2 ack']).to.include.members(follower!.lost);
  expect(all!.lost).to.deep.equal(['0 2 ack', '1 2 ack', 'all 1 ack']);
  expect(all!.refused).to.deep.equal(['all 2 os', 'all 2 ack', 'all 3 ack']);
}

describe('the durability demo', () => {
  it('loses records only with acks below all or min.insync.replicas=1, and refuses them otherwise @extended', async () => {
    const demo = join(ROOT, 'examples/durability/demo.js');
    const { stdout } = await promisify(execFile)(process.execPath, [demo, '--short']).catch(
      (error: unknown) => {
        throw new Error(`the demo failed:\n${(error as { stdout: string }).stdout}`, { cause: error });
      },
    );
    expectTradeOff(stdout);
    expect(stdout).to.contain('PASSED');
  });

  it('has the same outcomes in the documented run', async () => {
    expectTradeOff(await readFile(join(ROOT, 'docs/internals/fault-tests.md'), 'utf8'));
  });
});
