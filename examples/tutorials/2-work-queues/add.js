// Adds a task that takes some time: add.js NAME SECONDS
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
const [name = 'resize', seconds = '1'] = process.argv.slice(2);
// Resolves when the job is on disk.
await tidemark.queue('tasks').add({ name, seconds: Number(seconds) });
await tidemark.close();
