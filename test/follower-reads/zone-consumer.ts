// A consumer in its own process. Arguments: addresses of the brokers, topic and rack. It reads all partitions
// from the start with `read_committed`, and prints each value, which is a number, and each error on a line.
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { installGo, installJava, installPython, type Install } from '../../tools/chaos/kafka/clients.ts';

const source = (file: string): string => fileURLToPath(new URL(`consumers/${file}`, import.meta.url));
const withNode = (file: string) => () => Promise.resolve([process.execPath, '--import=tsx', source(file)]);

export const consumerPrograms: Readonly<Record<string, Install>> = {
  tidemark: withNode('tidemark.ts'),
  java: (folder) => installJava(folder, 'kafka-clients', source('RackConsumer.java')),
  librdkafka: (folder) => installPython(folder, 'confluent-kafka==2.16.2', source('with_librdkafka.py')),
  'franz-go': (folder) => installGo(folder, 'github.com/twmb/franz-go/pkg/kgo@v1.22.4', source('franz.go')),
  sarama: (folder) => installGo(folder, 'github.com/IBM/sarama@v1.62.0', source('sarama.go')),
  kafkajs: withNode('kafkajs.ts'),
  aiokafka: (folder) => installPython(folder, 'aiokafka==0.15.0', source('with_aiokafka.py')),
};

export class ZoneConsumer {
  /** When each number first arrived. */
  readonly arrivedMs = new Map<number, number>();
  readonly errors: string[] = [];
  duplicates = 0;
  readonly #process: ChildProcess;

  constructor([program, ...args]: readonly string[]) {
    const child = spawn(program!, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    child.on('exit', (code) => this.errors.push(`exited with ${code}`));
    createInterface({ input: child.stdout }).on('line', (line) => {
      if (!/^\d+$/.test(line)) this.errors.push(line);
      else if (this.arrivedMs.has(Number(line))) this.duplicates++;
      else this.arrivedMs.set(Number(line), performance.now());
    });
    this.#process = child;
  }

  kill(): void {
    this.#process.kill('SIGKILL');
  }
}
