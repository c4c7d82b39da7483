import { PassThrough } from 'node:stream';
import { expect } from 'chai';
import type { CommandContext } from '../src/command-context.ts';
import { extendTimeoutsForSlowDns } from '../src/slow-dns.ts';

describe('the check for slow DNS', () => {
  for (const broker of ['127.0.0.1:9290', '[::1]:9290']) {
    it(`does not blame DNS for a pause of the process with ${broker}`, async () => {
      const stderr = new PassThrough();
      const cluster = { brokers: [broker], patient: false, timeoutMs: 1_000 };
      const context = { cluster, io: { stderr } } as unknown as CommandContext;
      const extended = extendTimeoutsForSlowDns(context);
      const laterMs = performance.now() + 1_000;
      performance.now = () => laterMs;
      try {
        expect(await extended).to.equal(context);
      } finally {
        Reflect.deleteProperty(performance, 'now');
      }
      expect(stderr.read()).to.equal(null);
    });
  }
});
