import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect } from 'chai';

/** Calls many functions a few times each, and prints the bytes of machine code that each has added. */
const RARE_PATHS = `
  import { getHeapSpaceStatistics } from 'node:v8';
  import { tuneHeap } from '${new URL('../dist/heap-settings.js', import.meta.url).href}';
  tuneHeap(true);
  const codeBytes = () => getHeapSpaceStatistics().find((each) => each.space_name === 'code_space').space_used_size;
  const paths = Array.from({ length: 5000 }, (_, at) => new Function('a', 'return a.b + a.c + ' + at));
  const before = codeBytes();
  for (const path of paths) for (let call = 0; call < 100; call++) path({ b: 1, c: 2 });
  console.log(String((codeBytes() - before) / paths.length));
`;

describe('the heap settings of a server', () => {
  it('compile no rare paths, unless Node is too old to optimize busy ones early', async () => {
    const options = ['--max-old-space-size=256', '--input-type=module', '--eval', RARE_PATHS];
    const { stdout } = await promisify(execFile)(process.execPath, options);
    if (Number.parseInt(process.versions.node, 10) >= 24) expect(Number.parseFloat(stdout)).to.be.below(100);
    else expect(Number.parseFloat(stdout)).to.be.above(100);
  });
});
