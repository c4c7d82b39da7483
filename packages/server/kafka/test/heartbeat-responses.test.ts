import { expect } from 'chai';
import { heartbeatResponse, heartbeatTimingFor } from '../src/requests/groups/heartbeat-responses.ts';

describe('responses to heartbeats with the consumer protocol', () => {
  // Java's client needs a whole core while a heartbeat takes longer than its interval, and librdkafka
  // abandons the heartbeat.
  for (const software of ['apache-kafka-java', 'librdkafka', '']) {
    it(`come before the next heartbeat is due, for ${software || 'unknown clients'}`, () => {
      const timing = heartbeatTimingFor(software);
      const { heartbeatIntervalMs } = heartbeatResponse(
        'a',
        { memberEpoch: 1, heartbeatIntervalMs: 200 },
        timing,
      );
      expect(heartbeatIntervalMs).above(timing.maxWaitMs);
    });
  }
});
