// Sends a text with a routing key of several words: publish.js REGION.EVENT TEXT
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
const [routingKey = 'eu.paid', text = 'Order 17'] = process.argv.slice(2);
await tidemark.topic('sales').send(text, { routingKey });
await tidemark.close();
