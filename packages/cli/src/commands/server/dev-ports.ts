// Chooses and checks the ports of `tidemark dev`. A server would report a bad port as a problem of its
// setting `listeners`, so the ports are checked here, where an error can name the option.
import { freePorts, isFreePort } from '@tidemark/launcher';
import { CommandFailure, usageFailure } from '../../exit.ts';

/** The distance between the ports of one server and those of the next. */
export const PORTS_APART = 10;
/** The default port of Kafka, which Kafka clients try first. */
export const KAFKA_PORT = 9092;
const MAX_PORT = 65_535;

/** Returns `width` consecutive ports for each of `count` servers. A `first` port of 0 names no ports. */
function portsFrom(first: number, count: number, width: number): readonly number[] {
  if (first === 0) return [];
  return Array.from(
    { length: count * width },
    (_, at) => first + PORTS_APART * Math.floor(at / width) + (at % width),
  );
}

/** Returns the ports of the CLIENT, PEER and HTTP listeners of all servers. */
const mainPorts = (port: number, count: number): readonly number[] => portsFrom(port, count, 3);

/** Throws unless `count` servers can listen on the ports that `--port` and `--kafka-port` give them. */
export async function requireDevPorts(count: number, port: number, kafkaPort = 0): Promise<void> {
  const main = { name: '--port', value: port, ports: mainPorts(port, count) };
  const kafka = { name: '--kafka-port', value: kafkaPort, ports: portsFrom(kafkaPort, count, 1) };
  const hintFor = (name: string): string =>
    `choose another port with ${name}, or any free one with ${name} 0`;
  for (const { name, value, ports } of [main, kafka]) {
    const last = ports.at(-1) ?? 0;
    if (last > MAX_PORT)
      throw usageFailure(
        `${name} ${value} needs port ${last}, above the limit of ${MAX_PORT}`,
        hintFor(name),
      );
  }
  const shared = kafka.ports.find((each) => main.ports.includes(each));
  if (shared !== undefined) {
    const message = `--kafka-port ${kafkaPort} and --port ${port} both need port ${shared}`;
    throw usageFailure(message, hintFor(kafka.name));
  }
  for (const { name, value, ports } of [main, kafka]) {
    for (const each of ports) {
      if (await isFreePort(each)) continue;
      const cause = each < 1024 ? 'is in use or needs privileges' : 'is in use';
      throw new CommandFailure(`${name} ${value} needs port ${each}, which ${cause}`, {
        hint: hintFor(name),
      });
    }
  }
}

/**
 * Returns a port for Kafka clients for each server. Without `kafkaPort`, ports that are in use are replaced
 * by free ones, so that Tidemark can run beside Kafka. `port` is that of the first CLIENT listener.
 */
export async function devKafkaPorts(
  count: number,
  port: number,
  kafkaPort?: number,
): Promise<readonly number[]> {
  const any = await freePorts(count);
  if (kafkaPort === undefined ? port === 0 : kafkaPort === 0) return any;
  const wanted = portsFrom(kafkaPort ?? KAFKA_PORT, count, 1);
  if (kafkaPort !== undefined) return wanted;
  const taken = mainPorts(port, count);
  return Promise.all(
    wanted.map(async (each, at) => (!taken.includes(each) && (await isFreePort(each)) ? each : any[at]!)),
  );
}

/**
 * Returns the console's port, which follows the HTTP port, or undefined to use any free port. No program
 * depends on this port, so it is not an error if it is in use.
 */
export async function devConsolePort(
  clientPort: number,
  kafkaPorts: readonly number[],
): Promise<number | undefined> {
  const port = clientPort + 3;
  const isUsable =
    clientPort !== 0 && port <= MAX_PORT && !kafkaPorts.includes(port) && (await isFreePort(port));
  return isUsable ? port : undefined;
}
