// Sends a text with its level as the routing key: publish.js LEVEL TEXT
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
const [routingKey = 'info', text = 'All is well'] = process.argv.slice(2);
await tidemark.topic('alerts').send(text, { routingKey });
await tidemark.close();
