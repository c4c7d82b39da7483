import { expect } from 'chai';
import { ListeningClock } from '@tidemark/async';
import {
  ANONYMOUS_CALLER,
  definePublicStream,
  flowOf,
  PublicCalls,
  timeLeftMs,
  type MessageStream,
  type PublicStreamContext,
} from '@tidemark/api';
import { NodeMemory, WorkScheduler } from '@tidemark/async';
import type { Heartbeat, LivenessOutput } from '@tidemark/messages';
import { SimClock } from '@tidemark/simulation';

interface Message {
  readonly kind?: 'data' | 'heartbeat';
  readonly heartbeat?: Heartbeat;
  readonly liveness?: LivenessOutput;
}
type Stream = MessageStream<Message, Message>;

class FakeTransport implements Stream {
  caller = ANONYMOUS_CALLER;
  readonly memory = new NodeMemory(new SimClock(), { heapBytes: Infinity, bufferBytes: Infinity }).open('');
  readonly traceParent = undefined;
  readonly messages: Message[] = [];
  hasSingleRequest = false;
  hasWaitingMessage = false;
  isBehind = false;
  status: string | undefined;
  receive: (message: Message) => void = () => undefined;
  receivePart: () => void = () => undefined;
  halfClose: () => void = () => undefined;

  get isClosed(): boolean {
    return this.status !== undefined;
  }

  onMessage = (listener: (message: Message) => void) => void (this.receive = listener);
  onHalfClose = (listener: () => void) => void (this.halfClose = listener);
  onArriving = (listener: () => void) => void (this.receivePart = listener);
  pause = () => undefined;
  resume = () => undefined;
  send = (message: Message) => void this.messages.push(message);
  sent = (message: Message) => Promise.resolve(message).then(this.send);
  end = () => void (this.status = 'OK');
  fail = (thrown: unknown) => void (this.status = String(thrown));
  reset = () => void (this.status = 'reset');
}

describe('a public stream', () => {
  let clock: SimClock;
  let publicCalls: PublicCalls;
  let scheduler: WorkScheduler;
  let isolate: () => void;

  beforeEach(() => {
    clock = new SimClock();
    scheduler = new WorkScheduler(clock);
    const replicas = {
      isCutOff: false,
      onCutOff(listener: () => void) {
        isolate = () => {
          replicas.isCutOff = true;
          listener();
        };
        return () => undefined;
      },
    };
    publicCalls = new PublicCalls(clock, new ListeningClock(clock), scheduler, replicas);
  });

  function open(drained = Promise.resolve(), transport = new FakeTransport()) {
    const received: Message[] = [];
    let stream!: Stream;
    const handler = definePublicStream({
      name: 'Test',
      cost: 0,
      liveness: (first) => first.liveness,
      open: (_context: PublicStreamContext, opened: Stream) => {
        stream = opened;
        opened.onMessage((message) => received.push(message));
        return { drain: () => drained };
      },
    }).open({ clock, publicCalls, scheduler }, transport);
    const start = (heartbeatIntervalMs: number, clientTimeoutMs: number): void =>
      transport.receive({ kind: 'data', liveness: { heartbeatIntervalMs, clientTimeoutMs } });
    return { transport, stream, handler, received, start };
  }

  it('does not blame a client whose message waits in the queue of the node', async () => {
    const { transport, start } = open();
    start(0, 1_000);
    transport.hasWaitingMessage = true;
    await clock.advance(5_000);
    expect(transport.status).to.equal(undefined);
    transport.hasWaitingMessage = false;
    await clock.advance(1_200);
    expect(transport.status).to.include('has sent nothing');
  });

  it('waits for a client while its large message arrives', async () => {
    const { transport, start } = open();
    start(0, 1_000);
    for (let part = 0; part < 5; part++) await clock.advance(900).then(transport.receivePart);
    expect(transport.status).to.equal(undefined);
    await clock.advance(1_200);
    expect(transport.status).to.include('has sent nothing');
  });

  it('sends heartbeats only while it is idle and its client reads', async () => {
    const { transport, stream, start } = open();
    start(0, 0);
    await clock.advance(9_000);
    stream.send({ kind: 'data' });
    await clock.advance(10_500);
    transport.isBehind = true;
    await clock.advance(600_000);
    expect(transport.messages).to.deep.equal([{ kind: 'data' }, { heartbeat: {} }]);
    expect(transport.status).to.equal(undefined);
  });

  it('sends the heartbeats of a connection at one time in each interval, and never late', async () => {
    const timesMs = [new Set<number>(), new Set<number>()];
    let longestGapMs = 0;
    for (let count = 0; count < 20; count++) {
      const [transport, sequence] = [new FakeTransport(), count % 2];
      let sentMs = clock.monotonicMs();
      transport.caller = { ...ANONYMOUS_CALLER, connection: { sequence } as never };
      transport.send = (): undefined => {
        longestGapMs = Math.max(longestGapMs, clock.monotonicMs() - sentMs);
        sentMs = clock.monotonicMs();
        timesMs[sequence]!.add(sentMs);
      };
      open(undefined, transport).start(0, 0);
      await clock.advance(470);
    }
    await clock.advance(10_000);
    for (const times of timesMs) times.clear();
    await clock.advance(30_000);
    expect(timesMs.map(({ size }) => size)).to.deep.equal([3, 3]);
    expect(timesMs[0]).not.to.deep.equal(timesMs[1]);
    expect(longestGapMs).to.equal(10_000);
  });

  it('sends its heartbeats together with those of other streams', async () => {
    const transports: FakeTransport[] = [];
    for (let count = 0; count < 50; count++) {
      const { transport, start } = open();
      start(0, 0);
      transports.push(transport);
      await clock.advance(10);
    }
    await clock.advance(9_000);
    const sentCounts = new Set<number>();
    for (let step = 0; step < 100; step++) {
      await clock.advance(10);
      sentCounts.add(transports.filter(({ messages }) => messages.length > 0).length);
    }
    expect([...sentCounts]).to.deep.equal([0, 25, 50]);
  });

  it('counts its end towards the time of the turn', async () => {
    const handlers = Array.from({ length: 50 }, () => open().handler);
    const hasTime = (): boolean => scheduler.mayStart({ owner: '', lane: '' }, 'urgent');
    await clock.advance(10);
    expect(hasTime()).to.equal(true);
    for (const handler of handlers) handler.close!();
    expect(hasTime()).to.equal(false);
  });

  it('ends when the heartbeats of its client stop, and hides them from the handler', async () => {
    const { transport, received, start } = open();
    start(0, 3_000);
    for (let beat = 0; beat < 5; beat++) {
      await clock.advance(2_900);
      transport.receive({ kind: 'heartbeat' });
    }
    expect([transport.status, received.length]).to.deep.equal([undefined, 1]);
    await clock.advance(3_200);
    expect(transport.status).to.contain('has sent nothing for 3000 ms');
  });

  it('does not blame a client whose messages cannot arrive', async () => {
    const [paused, closed] = [open(), open()];
    for (const each of [paused, closed]) each.start(0, 1_000);
    paused.stream.pause();
    closed.transport.halfClose();
    await clock.advance(60_000);
    expect([paused.transport.status, closed.transport.status]).to.deep.equal([undefined, undefined]);
    paused.stream.resume();
    paused.transport.isBehind = true;
    await clock.advance(1_200);
    expect(paused.transport.status).to.equal('reset');
  });

  it('ends without a first request, even if heartbeats arrive', async () => {
    const { transport } = open();
    await clock.advance(20_000);
    transport.receive({ kind: 'heartbeat' });
    await clock.advance(11_000);
    expect(transport.status).to.contain('send the first request');
  });

  it('uses up the turn of the event loop with a few starts, although their work comes later', () => {
    const mayStart = (): boolean => scheduler.mayStart(flowOf(ANONYMOUS_CALLER), 'new');
    for (let count = 0; count < 3; count++) open();
    expect(mayStart()).to.equal(true);
    open();
    expect(mayStart()).to.equal(false);
  });

  it('rejects times that it cannot honor', () => {
    const [tooFast, single] = [open(), open()];
    tooFast.start(10, 0);
    expect(tooFast.transport.status).to.contain('heartbeat_interval_ms is 10; use 500 to 60000');
    single.transport.hasSingleRequest = true;
    single.start(0, 5_000);
    expect(single.transport.status).to.contain('cannot send heartbeats');
  });

  it('ends, and cannot be opened, on an isolated broker', () => {
    const before = open();
    isolate();
    for (const { transport } of [before, open()]) expect(transport.status).to.contain('lost contact');
  });

  it('ends at a shutdown when it is drained, or when the time is up', async () => {
    const [quick, stuck] = [open(), open(new Promise(() => undefined))];
    const closing = publicCalls.close(2_000);
    await clock.advance(1_000);
    expect([quick.transport.isClosed, stuck.transport.isClosed]).to.deep.equal([true, false]);
    await clock.advance(1_000);
    await closing;
    for (const { transport } of [quick, stuck, open()]) expect(transport.status).to.contain('shutting down');
  });
});

describe('the time that is left for a call', () => {
  it('ends early enough for the response', () => {
    const clock = new SimClock();
    const left = (inMs: number) => timeLeftMs(clock, { deadlineMs: clock.monotonicMs() + inMs }, 30_000);
    expect([-5, 100, 5_000, 60_000].map(left)).to.deep.equal([1, 90, 4_750, 30_000]);
    expect(timeLeftMs(clock, {}, 30_000)).to.equal(30_000);
  });
});
