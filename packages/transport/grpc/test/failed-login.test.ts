import { expect } from 'chai';
import { BearerTokens, Channel, clusterService, nodeClock } from '@tidemark/grpc';

const timers = (): number => process.getActiveResourcesInfo().filter((kind) => kind === 'Timeout').length;

describe('a call whose login fails', () => {
  it('leaves no timer that would keep the process alive', async () => {
    // Mocha starts its own timer when the test first waits.
    await new Promise(setImmediate);
    const before = timers();
    const login = new BearerTokens(() => Promise.reject(new Error('the provider is down')), nodeClock);
    // The call fails before it connects.
    const channel = new Channel('127.0.0.1:1', { login });
    const failure = await channel
      .unary(clusterService.DescribeCluster, {}, { timeoutMs: 10_000 })
      .catch(String);
    channel.close();
    expect(failure).to.contain('the provider is down');
    expect(timers()).to.be.at.most(before);
  });
});
