// Responds to each request with a Fibonacci number. The caller also gets the errors of the handler.
import { connect } from '@tidemark/client';

const tidemark = connect(process.env.TIDEMARK_BROKERS ?? '127.0.0.1:9290');
tidemark.queue('fibonacci').process(({ data: n }) => {
  if (!Number.isInteger(n) || n < 0 || n > 78) throw new RangeError(`n is ${n}; use 0 to 78`);
  let [current, next] = [0, 1];
  for (let step = 0; step < n; step++) [current, next] = [next, current + next];
  return current;
});
process.once('SIGINT', () => void tidemark.close());
