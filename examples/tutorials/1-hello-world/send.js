// Adds one job to a queue, which is created on first use.
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
await tidemark.queue('greetings').add('Hello, world');
await tidemark.close();
