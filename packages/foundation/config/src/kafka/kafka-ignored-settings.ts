// The broker settings of Kafka 4.3 that are accepted with any value and have no effect. None of them weakens
// security or durability if it is ignored; settings that could are in kafka-settings.ts.

/**
 * Map from the reason that is logged to the whitespace-separated names of the settings that are ignored for
 * that reason.
 */
const namesByReason = {
  'Tiered storage is built in and has its own settings; see docs/operations/tiered-storage.md.': `
    follower.fetch.last.tiered.offset.enable remote.fetch.max.wait.ms
    remote.list.offsets.request.timeout.ms remote.log.index.file.cache.total.size.bytes remote.log.index.file.cache.ttl.ms
    remote.log.manager.copier.thread.pool.size
    remote.log.manager.copy.quota.window.num remote.log.manager.copy.quota.window.size.seconds
    remote.log.manager.expiration.thread.pool.size
    remote.log.manager.fetch.quota.window.num remote.log.manager.fetch.quota.window.size.seconds
    remote.log.manager.follower.thread.pool.size remote.log.manager.task.retry.backoff.max.ms
    remote.log.manager.task.retry.backoff.ms remote.log.manager.task.retry.jitter remote.log.manager.thread.pool.size
    remote.log.metadata.custom.metadata.max.bytes remote.log.metadata.manager.class.name remote.log.metadata.manager.class.path
    remote.log.metadata.manager.impl.prefix remote.log.metadata.manager.listener.name remote.log.reader.max.pending.tasks
    remote.log.reader.threads remote.log.storage.manager.class.name remote.log.storage.manager.class.path
    remote.log.storage.manager.impl.prefix`,
  'Streams groups are not supported; Kafka Streams works with its default group protocol.': `
    group.streams.assignment.interval.ms group.streams.heartbeat.interval.ms group.streams.initial.rebalance.delay.ms
    group.streams.max.assignment.interval.ms group.streams.max.heartbeat.interval.ms group.streams.max.session.timeout.ms
    group.streams.max.size group.streams.max.standby.replicas group.streams.min.assignment.interval.ms
    group.streams.min.heartbeat.interval.ms group.streams.min.session.timeout.ms group.streams.num.standby.replicas
    group.streams.session.timeout.ms`,
  'Kerberos is not supported.': `
    sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin sasl.kerberos.principal.to.local.rules
    sasl.kerberos.service.name sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor`,
  'There are no delegation tokens.': `
    delegation.token.expiry.check.interval.ms delegation.token.expiry.time.ms delegation.token.max.lifetime.ms`,
  'Changed key files are read again automatically.': `
    sasl.oauthbearer.jwks.endpoint.refresh.ms sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms
    sasl.oauthbearer.jwks.endpoint.retry.backoff.ms ssl.allow.dn.changes ssl.allow.san.changes`,
  'ACLs decide what a user may do.': `
    sasl.oauthbearer.scope.claim.name`,
  'Nodes authenticate each other with certificates, not with SASL.': `
    sasl.client.callback.handler.class sasl.login.callback.handler.class sasl.login.class sasl.login.connect.timeout.ms
    sasl.login.read.timeout.ms sasl.login.refresh.buffer.seconds sasl.login.refresh.min.period.seconds
    sasl.login.refresh.window.factor sasl.login.refresh.window.jitter sasl.login.retry.backoff.max.ms sasl.login.retry.backoff.ms
    sasl.mechanism.controller.protocol sasl.mechanism.inter.broker.protocol sasl.oauthbearer.assertion.algorithm
    sasl.oauthbearer.assertion.claim.aud sasl.oauthbearer.assertion.claim.exp.seconds sasl.oauthbearer.assertion.claim.iss
    sasl.oauthbearer.assertion.claim.jti.include sasl.oauthbearer.assertion.claim.nbf.seconds sasl.oauthbearer.assertion.claim.sub
    sasl.oauthbearer.assertion.file sasl.oauthbearer.assertion.private.key.file sasl.oauthbearer.assertion.private.key.passphrase
    sasl.oauthbearer.assertion.template.file sasl.oauthbearer.client.credentials.client.id
    sasl.oauthbearer.client.credentials.client.secret sasl.oauthbearer.jwt.retriever.class sasl.oauthbearer.scope
    sasl.oauthbearer.token.endpoint.url`,
  'Brokers do not compress batches.': `
    compression.gzip.level compression.lz4.level compression.zstd.level offsets.topic.compression.codec
    share.coordinator.state.topic.compression.codec`,
  'Assignments are computed at once.': `
    group.consumer.assignment.interval.ms group.consumer.max.assignment.interval.ms group.consumer.min.assignment.interval.ms
    group.share.assignment.interval.ms group.share.max.assignment.interval.ms group.share.min.assignment.interval.ms`,
  'The settings of groups have fixed ranges (docs/reference/configuration.md).': `
    group.consumer.max.heartbeat.interval.ms group.consumer.max.session.timeout.ms group.consumer.min.heartbeat.interval.ms
    group.consumer.min.session.timeout.ms group.share.max.delivery.count.limit group.share.max.heartbeat.interval.ms
    group.share.max.partition.max.record.locks group.share.max.record.lock.duration.ms group.share.max.session.timeout.ms
    group.share.min.delivery.count.limit group.share.min.heartbeat.interval.ms group.share.min.partition.max.record.locks
    group.share.min.record.lock.duration.ms group.share.min.session.timeout.ms`,
  'Classic, consumer and share groups are always enabled.': `
    group.coordinator.rebalance.protocols`,
  'Transactions are always verified.': `
    transaction.partition.verification.enable`,
  'The HTTP listener serves metrics for Prometheus.': `
    kafka.metrics.polling.interval.secs metrics.num.samples metrics.recording.level metrics.sample.window.ms telemetry.max.bytes`,
  'A node has one event loop.': `
    background.threads group.coordinator.background.threads group.coordinator.threads log.cleaner.threads num.io.threads
    num.network.threads num.recovery.threads.per.data.dir num.replica.alter.log.dirs.threads num.replica.fetchers
    share.coordinator.threads`,
  'It only tunes Kafka’s implementation.': `
    add.partitions.to.txn.retry.backoff.max.ms add.partitions.to.txn.retry.backoff.ms alter.log.dirs.replication.quota.window.num
    alter.log.dirs.replication.quota.window.size.seconds controller.performance.always.log.threshold.ms
    controller.performance.sample.period.ms controller.quorum.election.backoff.max.ms controller.quorum.fetch.max.bytes
    controller.quorum.fetch.snapshot.max.bytes controller.quota.window.num controller.quota.window.size.seconds
    controller.socket.timeout.ms delete.records.purgatory.purge.interval.requests early.start.listeners
    fetch.purgatory.purge.interval.requests group.consumer.regex.refresh.interval.ms group.coordinator.cached.buffer.max.bytes
    group.share.initialize.retry.interval.ms group.share.max.share.sessions initial.broker.registration.timeout.ms
    internal.metadata.delete.delay.millis internal.metadata.log.segment.bytes internal.metadata.max.batch.size.in.bytes
    log.cleaner.io.buffer.load.factor log.cleaner.io.buffer.size log.dir.failure.timeout.ms
    log.flush.start.offset.checkpoint.interval.ms log.initial.task.delay.ms log.preallocate log.roll.jitter.hours
    log.roll.jitter.ms max.request.partition.size.limit metadata.log.segment.ms metadata.max.idle.interval.ms
    offsets.load.buffer.size producer.id.expiration.check.interval.ms producer.purgatory.purge.interval.requests
    queued.max.requests quota.window.num quota.window.size.seconds replica.fetch.min.bytes replica.socket.receive.buffer.bytes
    replica.socket.timeout.ms replication.quota.window.num replication.quota.window.size.seconds request.timeout.ms
    server.max.startup.time.ms share.coordinator.append.linger.ms share.coordinator.cached.buffer.max.bytes
    share.coordinator.cold.partition.snapshot.interval.ms share.coordinator.load.buffer.size
    share.coordinator.snapshot.update.records.per.snapshot share.coordinator.state.topic.prune.interval.ms
    share.fetch.purgatory.purge.interval.requests socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms
    socket.listen.backlog.size socket.receive.buffer.bytes socket.send.buffer.bytes
    transaction.abort.timed.out.transaction.cleanup.interval.ms transaction.state.log.load.buffer.size
    unclean.leader.election.interval.ms`,
  'client.buffer.max.bytes limits the memory for requests.': 'queued.max.request.bytes',
  'Kafka 4 no longer has it.': `
    auto.include.jmx.reporter broker.id.generation.enable group.coordinator.new.enable group.share.enable
    inter.broker.protocol.version log.message.downconversion.enable log.message.format.version offsets.commit.required.acks
    reserved.broker.max.id`,
};

/** Maps each name to the reason. */
export const ignoredKafkaSettings: ReadonlyMap<string, string> = new Map(
  Object.entries(namesByReason).flatMap(([reason, names]) =>
    names
      .trim()
      .split(/\s+/)
      .map((name) => [name, reason] as const),
  ),
);
