// Runs one task at a time. If this process is killed, another worker gets its task.
import { setTimeout } from 'node:timers/promises';
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
tidemark.queue('tasks').process(async ({ data }) => {
  console.log(`started ${data.name}`);
  await setTimeout(data.seconds * 1000);
  console.log(`finished ${data.name}`);
});
process.once('SIGINT', () => void tidemark.close());
