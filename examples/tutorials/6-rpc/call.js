// Requests a Fibonacci number and waits for it: call.js N
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
console.log(await tidemark.queue('fibonacci').request(Number(process.argv[2] ?? 10)));
await tidemark.close();
