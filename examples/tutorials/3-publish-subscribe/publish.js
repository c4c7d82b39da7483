// Sends a text to all subscribers: publish.js TEXT
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
await tidemark.topic('news').send(process.argv[2] ?? 'We are open');
await tidemark.close();
