// Runs the mailer. Start as many processes as you need, because each job goes to one of them.
import { connect } from '@tidemark/client';
import { createMailer } from './mailer.mjs';

const tidemark = connect(process.env.TIDEMARK_BROKERS);
const mailInvoice = createMailer(tidemark, process.env.MAIL_URL);

// At the time limit, the job's signal aborts a request that hangs.
tidemark.queue('mails').process(mailInvoice, { concurrency: 10, maxProcessingTime: '20s' });

// Lets the running handlers finish. The process then ends by itself.
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => void tidemark.close());
