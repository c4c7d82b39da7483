// Work for thousands of streams or records is spread over turns of the event loop.

import { expect } from 'chai';
import {
  allowAllAuthorizer,
  ANONYMOUS_CALLER,
  ImageFollowers,
  PublicCalls,
  requests,
  runRequest,
  type ApiCall,
  type BrokerContext,
} from '@tidemark/api';
import { deferred, NodeMemory, TURN_MS, WorkScheduler, ListeningClock, LongWork } from '@tidemark/async';
import { isFailure, type Clock } from '@tidemark/core';
import { ManualLoop } from '../../../foundation/async/test/manual-loop.ts';
import { handlePartitionsInTurns } from '../src/requests/partition-validation.ts';
import { LeaderRouter, RECORDS_PER_FLUSH } from '../src/requests/records/leader-router.ts';
import { partitionRecords, partitionRecordsInTurns } from '../src/requests/records/new-records.ts';
import { RecordQueue } from '../src/requests/records/record-queue.ts';

/** An event loop whose clock advances only with `work`. */
class Loop extends ManualLoop {
  readonly clock = {
    monotonicMs: () => this.#nowMs,
    setTimer: (delayMs: number, callback: () => void) => {
      if (delayMs === 0) this.nextTurn(callback);
      return { cancel: () => undefined };
    },
  } as Clock;
  readonly scheduler = new WorkScheduler(this.clock, this);
  #nowMs = 0;

  work(ms: number): void {
    this.#nowMs += ms;
  }

  /** Calls `start`, runs until the loop is idle, and returns the duration of the longest turn. */
  async longestTurnMs(start: () => void): Promise<number> {
    let longestMs = 0;
    this.nextTurn(start);
    while (!this.isIdle) {
      const startMs = this.#nowMs;
      await this.turn();
      longestMs = Math.max(longestMs, this.#nowMs - startMs);
    }
    return longestMs;
  }
}

/** Returns a function that runs requests without ACLs, quotas or a limit for their memory. */
function runnerOf(loop: Loop) {
  const context = {
    clock: loop.clock,
    scheduler: loop.scheduler,
    authorizer: allowAllAuthorizer,
    quotas: { isOff: true },
    metrics: { rpc: () => ({ observe: () => undefined }) },
    log: { isLevelEnabled: () => false },
  } as unknown as BrokerContext;
  const memory = new NodeMemory(loop.clock, { heapBytes: Infinity, bufferBytes: Infinity }).open('');
  const call = { memory, caller: ANONYMOUS_CALLER } as ApiCall;
  return (definition: object, encode?: () => Promise<object>) =>
    runRequest<BrokerContext, object, object>(context, definition as never, {}, call, undefined, encode);
}

const STREAM_COUNT = 2_000;
const STREAM_MS = 0.125;

describe('the turns of the event loop', () => {
  it('stay short when the image changes, and every stream that is still open sees the last image', async () => {
    const loop = new Loop();
    const followers = new ImageFollowers(loop.scheduler, (cause) => expect.fail(String(cause)));
    const seen: number[] = [];
    let image = 1;
    const stops = Array.from({ length: STREAM_COUNT }, (_, at) =>
      followers.add(() => {
        loop.work(STREAM_MS);
        seen[at] = image;
        if (at !== 1_000 || image > 1) return;
        stops.at(-1)!();
        image = 2;
        followers.imageChanged();
      }),
    );
    expect(await loop.longestTurnMs(() => followers.imageChanged())).to.be.below(TURN_MS + 10);
    expect(seen).to.deep.equal(new Array(STREAM_COUNT - 1).fill(2));
  });

  it('stay short when one event finishes thousands of calls', async () => {
    const loop = new Loop();
    const run = runnerOf(loop);
    const committed = deferred();
    const definition = {
      ...requests.describeCluster,
      cost: () => 0,
      handle: () => committed.promise.then(() => ({})),
    };
    const calls = Array.from({ length: STREAM_COUNT }, async () => {
      await run(definition);
      loop.work(STREAM_MS);
    });
    expect(await loop.longestTurnMs(() => committed.resolve())).to.be.below(TURN_MS + 10);
    await Promise.all(calls);
  });

  it('are used to encode thousands of receipts, whatever the price of the request', async () => {
    const run = runnerOf(new Loop());
    const encoded = {};
    const respond = (count: number) => {
      const handle = () => ({ receipts: new Array<object>(count).fill({}) });
      return run({ ...requests.describeCluster, cost: () => 0, handle }, () => Promise.resolve(encoded));
    };
    expect(await respond(10_000)).to.equal(encoded);
    expect(await respond(1_000)).not.to.equal(encoded);
  });

  it('stay short when a broker ends all its streams', async () => {
    const loop = new Loop();
    const calls = new PublicCalls(loop.clock, new ListeningClock(loop.clock), loop.scheduler, undefined);
    for (let count = 0; count < STREAM_COUNT; count++) {
      const stream = {
        // Like a consumer, the stream does its work in a microtask.
        drain: () => Promise.resolve().then(() => loop.work(STREAM_MS)),
        fail: () => calls.remove(stream),
      };
      calls.add(stream);
    }
    expect(await loop.longestTurnMs(() => void calls.close(1_000))).to.be.below(TURN_MS + 10);
    expect(calls.streamCount).to.equal(0);
  });

  it('pack a limited number of records, and serve the writers in order', async () => {
    const loop = new Loop();
    const image = {
      topicById: () => ({ partitions: [{ leader: 2, leaderEpoch: 0 }] }),
      broker: () => undefined,
    };
    const context = {
      self: 1,
      clock: loop.clock,
      config: { get: () => Infinity },
      metadata: { image, onImage() {} },
    };
    const router = new LeaderRouter(context as unknown as BrokerContext, () =>
      expect.fail('no link is needed'),
    );
    const texts = {
      principal: '',
      host: '',
      clientId: '',
      traceparent: '',
      topicId: '',
      transactionalId: '',
    };
    const batch = { ...texts, acks: 'ACKS_ALL', partition: 0, batch: new Uint8Array() } as const;
    const served: string[] = [];
    const schedule = (name: string, next?: string): void =>
      router.schedule(() => {
        served.push(`${router.turn}${name}`);
        router.send({ ...batch }, RECORDS_PER_FLUSH / 2, () => undefined);
        if (next !== undefined) schedule(next);
      });
    await loop.longestTurnMs(() => {
      schedule('a', 'f');
      for (const name of 'bcde') schedule(name);
    });
    expect(served).to.deep.equal(['1a', '1b', '2c', '2d', '3e', '3f']);
  });

  it('pack fewer records if the leader has to rewrite them', () => {
    const counts = [{}, { id: 'a' }, { delayMs: 0 }, { id: 'a', deliverAtMs: 1 }].map((fields) => {
      const records = Array.from({ length: 5_000 }, () => ({ id: '', headers: [], ...fields }));
      const queue = new RecordQueue('a');
      queue.add(undefined as never, { partition: 0, records, indexes: [] });
      return queue.peek(Infinity, Infinity).records.length;
    });
    expect(counts).to.deep.equal([4_096, 1_024, 1_024, 586]);
  });

  it('stay short while the records of a large write are assigned to partitions, in their order', async () => {
    const loop = new Loop();
    const records = Array.from({ length: 50_001 }, (_, at) => ({
      id: `${at}`,
      get headers() {
        loop.work(0.002);
        return [];
      },
    }));
    const partitioning = { partitionCount: 7, keylessPartition: 0, allowsIds: true };
    const work = new LongWork(loop.scheduler, { owner: 'a', lane: 1 });
    let groups: ReturnType<typeof partitionRecordsInTurns> | undefined;
    const longestMs = await loop.longestTurnMs(() => {
      groups = partitionRecordsInTurns(work, { records }, partitioning);
    });
    expect(longestMs).to.be.below(TURN_MS + 10);
    const places = (all: Awaited<typeof groups>) =>
      all!.map(({ partition, indexes }) => [partition, indexes]);
    expect(places(await groups)).to.deep.equal(places(partitionRecords({ records }, partitioning)));
  });

  it('stay short for a request with many partitions, whose duplicates are still found', async () => {
    const loop = new Loop();
    const wires = Array.from({ length: 5_001 }, (_, at) => ({
      topic: 'a',
      topicId: '',
      partition: at % 5_000,
    }));
    let results: Promise<unknown[]> | undefined;
    const longestMs = await loop.longestTurnMs(() => {
      results = handlePartitionsInTurns(
        new LongWork(loop.scheduler, { owner: 'a', lane: 1 }),
        wires,
        (_, address) => {
          loop.work(0.02);
          return address;
        },
        (accepted) => accepted,
        (_, result) => (isFailure(result) ? result.error : result.partition),
      );
    });
    expect(longestMs).to.be.below(2 * TURN_MS);
    expect(await results).to.deep.equal(wires.map(({ partition }) => partition || 'INVALID_REQUEST'));
  });
});
