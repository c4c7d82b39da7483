# The topics and the queue of the shop, for `tidemark topic apply`. The key of each record is the ID of its order.
topics:
  - { name: orders, partitions: 3 }
  # The invoices are the shop's books, so they never expire.
  - { name: invoices, partitions: 3, configs: { retention.ms: -1 } }
  # Each service reports here what it has done with an order, and the page shows it.
  - { name: order-updates, partitions: 3, configs: { retention.ms: 1d } }
queues:
  # The backoff doubles up to an hour, so these attempts outlast an outage of several hours.
  - { name: mails, attempts: 20, backoff: 1s }
bindings:
  # Each invoice is a job for the mailer.
  - { group: mails, topic: invoices, fanout: true }
