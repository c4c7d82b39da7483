import { expect } from 'chai';
import { deferred } from '@tidemark/async';
import { Channel, defaultGrpcLimits, GrpcListener, healthService } from '@tidemark/grpc';
import { TestMemory } from '../../../transport/grpc/test/test-memory.ts';
import { withAuthInterceptor } from '../src/security/auth-interceptor.ts';

describe('calls that wait for their authentication', () => {
  it('count against the memory for requests, and do not run once they have been refused', async () => {
    const listener = new GrpcListener(defaultGrpcLimits, undefined, new TestMemory(200_000));
    const channel = new Channel(`127.0.0.1:${await listener.listen('127.0.0.1', 0)}`);
    const decision = deferred();
    let arrival = deferred();
    let handled = 0;
    const Check = (_call: unknown, respond: (error: null, response: object) => void): void => {
      handled += 1;
      respond(null, {});
    };
    listener.serve(
      withAuthInterceptor([[{ Check: healthService.Check }, { Check }]], () => {
        arrival.resolve();
        return decision.promise.then(() => undefined);
      }),
    );
    const calls: Promise<string>[] = [];
    for (; calls.length < 10; arrival = deferred()) {
      calls.push(
        channel.unary(healthService.Check, { service: 'x'.repeat(60_000) }).then(() => 'OK', String),
      );
      await Promise.race([arrival.promise, calls.at(-1)]);
    }
    decision.resolve();
    const outcomes = await Promise.all(calls);
    channel.close();
    await listener.close(0);
    expect(handled).to.be.within(1, 3);
    expect(outcomes.filter((each) => each.includes('client.buffer.max.bytes'))).to.have.length(10 - handled);
  });
});
