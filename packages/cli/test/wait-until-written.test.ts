import { Writable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect } from 'chai';
import { waitUntilWritten } from '../src/command-context.ts';

describe('the wait for the output before an exit', () => {
  /** A stream whose reader has not taken a short line yet. */
  function behindSlowReader() {
    let take: (error?: Error) => void = () => undefined;
    const stream = new Writable({
      write: (chunk: Buffer, _encoding, done) => {
        if (chunk.length === 0) done();
        else take = done;
      },
    });
    stream.on('error', () => undefined).write('the last line\n');
    return { stream, take };
  }

  it('lasts until a slow reader has taken the rest, however short it is', async () => {
    const { stream, take } = behindSlowReader();
    const written = waitUntilWritten(stream).then(() => 'written');
    expect(await Promise.race([written, nextTurn('waiting')])).to.equal('waiting');
    take();
    expect(await written).to.equal('written');
  });

  it('ends if the reader goes away, or is gone already', async () => {
    const { stream, take } = behindSlowReader();
    const written = waitUntilWritten(stream);
    take(new Error('EPIPE'));
    await written;
    await waitUntilWritten(stream);
    expect(stream.errored?.message).to.equal('EPIPE');
  });
});
