// The log consists of JSON lines with level, time and node. Repeated lines are counted instead of written,
// except for fatal ones.
import { mock } from 'node:test';
import { Metadata } from '@grpc/grpc-js';
import { expect } from 'chai';
import { requestIdOf } from '../src/grpc/unary-call.ts';
import { createLogger } from '../src/process/logger.ts';

function recorder(level = 'info', burst = 3, windowMs = 40) {
  const lines: Record<string, unknown>[] = [];
  const into = { write: (text: string) => lines.push(JSON.parse(text) as Record<string, unknown>) };
  return { lines, log: createLogger(level, { node: 7 }, into, { burst, windowMs }) };
}

describe('Logger', () => {
  afterEach(() => mock.timers.reset());

  it('writes JSON lines with level, time, node and fields', () => {
    const { lines, log } = recorder();
    log.warn({ broker: 2 }, 'a broker is silent');
    log.debug('not at this level');
    expect(lines).to.have.length(1);
    expect(lines[0]).to.include({ level: 'warn', node: 7, broker: 2, msg: 'a broker is silent' });
    expect(Date.parse(lines[0]!['time'] as string)).to.be.greaterThan(0);
  });

  it('writes a repeated message three times per window, and then the number of withheld ones', () => {
    mock.timers.enable({ apis: ['setTimeout'] });
    const { lines, log } = recorder();
    for (let at = 0; at < 50; at++) log.warn({ at }, 'it keeps retrying');
    log.warn('another message');
    expect(lines.map(({ msg }) => msg)).to.deep.equal([
      ...['it keeps retrying', 'it keeps retrying', 'it keeps retrying', 'another message'],
    ]);
    mock.timers.tick(39);
    expect(lines).to.have.length(4);
    mock.timers.tick(1);
    expect(lines[4]).to.include({ level: 'warn', withheld: 47 });
    log.warn({ at: 50 }, 'it keeps retrying');
    expect(lines[5]).to.include({ at: 50 });
  });

  it('never withholds fatal or debug messages', () => {
    const { lines, log } = recorder('debug');
    for (let at = 0; at < 20; at++) log.fatal('a bug occurred');
    for (let at = 0; at < 20; at++) log.debug('answered');
    expect(lines).to.have.length(40);
  });

  it('keeps logging when there are more distinct messages than it can count', () => {
    const { lines, log } = recorder('info', 1, 60_000);
    for (let at = 0; at < 1_000; at++) log.info(`message ${at}`);
    expect(lines).to.have.length(1_000);
  });
});

describe('request ID', () => {
  const sent = (id: string): Metadata => {
    const metadata = new Metadata();
    metadata.set('x-request-id', id);
    return metadata;
  };

  it('is taken from the client if valid, and generated otherwise', () => {
    expect(requestIdOf(sent('order-17:b.2'))).to.equal('order-17:b.2');
    for (const id of ['', 'x'.repeat(65), 'a b', '{"level":"fatal"}']) {
      expect(requestIdOf(sent(id)), id).to.match(/^[0-9a-f]{16}$/);
    }
    expect(requestIdOf(new Metadata())).not.to.equal(requestIdOf(new Metadata()));
  });
});
