// The ports of `tidemark dev`.
import { once } from 'node:events';
import { createServer, type AddressInfo } from 'node:net';
import { expect } from 'chai';
import { devKafkaPorts, KAFKA_PORT } from '../src/commands/server/dev-ports.ts';
import { toCommandFailure } from '../src/exit.ts';
import { runDev } from '../src/commands/server/dev.ts';
import type { CommandContext } from '../src/command-context.ts';

/** The command fails before it uses its context. */
const failureOf = (brokers: number, port: number, kafkaPort: number) =>
  runDev({} as CommandContext, [], { brokers: `${brokers}`, port, kafkaPort }).catch(toCommandFailure);

describe('the ports of tidemark dev', () => {
  it('names both options if they need the same port', async () => {
    expect(await failureOf(1, 9290, 9291)).to.include({
      exitCode: 2,
      message: '--kafka-port 9291 and --port 9290 both need port 9291',
    });
    expect(await failureOf(3, 9290, 9272)).to.include({
      exitCode: 2,
      message: '--kafka-port 9272 and --port 9290 both need port 9292',
    });
  });

  it('names the option that leads to a port out of range', async () => {
    expect(await failureOf(1, 65_534, 0)).to.include({
      message: '--port 65534 needs port 65536, above the limit of 65535',
    });
    expect(await failureOf(2, 0, 65_530)).to.include({
      message: '--kafka-port 65530 needs port 65540, above the limit of 65535',
    });
  });

  it('names the option whose port another process uses', async () => {
    const other = createServer();
    await once(other.listen(0, '127.0.0.1'), 'listening');
    const { port } = other.address() as AddressInfo;
    try {
      expect(await failureOf(1, 0, port)).to.include({
        exitCode: 1,
        message: `--kafka-port ${port} needs port ${port}, which is in use`,
        hint: 'choose another port with --kafka-port, or any free one with --kafka-port 0',
      });
    } finally {
      other.close();
    }
  });

  it("moves Kafka's default port if --port needs it", async () => {
    expect(await devKafkaPorts(1, KAFKA_PORT - 2)).not.to.include(KAFKA_PORT);
  });
});
