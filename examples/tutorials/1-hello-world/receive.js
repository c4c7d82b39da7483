// Prints each job of the queue, until Ctrl-C.
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
tidemark.queue('greetings').process((job) => console.log(job.data));
process.once('SIGINT', () => void tidemark.close());
