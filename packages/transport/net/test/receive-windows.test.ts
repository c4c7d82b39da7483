import { expect } from 'chai';
import { MIN_WINDOW_BYTES, ReceiveWindows } from '../src/receive-windows.ts';

describe('ReceiveWindows', () => {
  let windows: ReceiveWindows;
  let nowMs: number;

  /** Sizes are multiples of the smallest window. */
  function connect() {
    const sender = { size: 1, ...windows.open((bytes) => void (sender.size = bytes / MIN_WINDOW_BYTES)) };
    return sender;
  }
  function upload(senders: ReturnType<typeof connect>[], roundTrips = 10): number[] {
    for (let trip = 0; trip < roundTrips; trip++, nowMs += 30)
      for (const sender of senders) sender.read(sender.size * MIN_WINDOW_BYTES, nowMs);
    return senders.map(({ size }) => size);
  }

  beforeEach(() => {
    windows = new ReceiveWindows(64 * MIN_WINDOW_BYTES);
    nowMs = 0;
  });

  it('doubles a window in each round trip that uses it up', () => {
    const sender = connect();
    expect([upload([sender], 3), upload([sender])]).to.deep.equal([[8], [64]]);
  });

  it('gives a slow link no more than two seconds of data', () => {
    const sender = connect();
    for (; nowMs < 60_000; nowMs += 100) sender.read(10_000, nowMs);
    expect(sender.size * MIN_WINDOW_BYTES).to.be.at.most(200_000);
  });

  it('shares the budget among busy connections', () => {
    const first = connect();
    upload([first]);
    expect(upload([first, connect(), connect(), connect()])).to.deep.equal([16, 16, 16, 16]);
    const sizes = upload(Array.from({ length: 1_000 }, connect));
    expect(sizes.reduce((sum, size) => sum + size - 1, 0)).to.be.at.most(64);
  });

  it('passes on the windows of idle and closed connections', () => {
    const [idle, closed] = [connect(), connect()];
    upload([idle]);
    nowMs += 5_000;
    expect([...upload([closed]), idle.size]).to.deep.equal([64, 1]);
    closed.close();
    expect(upload([connect()])).to.deep.equal([64]);
  });

  it('takes back a window that several paused calls fill, and grants none until they are read', () => {
    const sender = connect();
    upload([sender]);
    sender.addUnread(64 * MIN_WINDOW_BYTES);
    expect(sender.size).to.equal(64);
    sender.addUnread(64 * MIN_WINDOW_BYTES);
    expect(upload([sender, connect()])).to.deep.equal([1, 1]);
    sender.addUnread(-128 * MIN_WINDOW_BYTES);
    expect(upload([sender])).to.deep.equal([64]);
  });
});
