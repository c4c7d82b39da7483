// Compares the resident memory outside the heap with the charge for buffers, for connections that stay open
// after one call. With PRICES=show in the environment, the test prints both.

import { randomBytes } from 'node:crypto';
import { readFileSync, rmSync } from 'node:fs';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { expect } from 'chai';
import { kafkaApis } from '@tidemark/kafka';
import { temporaryFolder } from '../../../packages/server/broker/test/harness.ts';
import { encoded } from '../../../packages/server/kafka/test/raw-client.ts';
import { Authority } from '../certificates.ts';
import { MeasuredProcess, type Measurement } from './measured-process.ts';
import {
  ACCEPTED,
  http1Request,
  ignore,
  openGrpcCalls,
  openHttp1Calls,
  openKafkaCalls,
  type OpenCalls,
} from './open-calls.ts';
import { methodOf, Scene } from './scene.ts';

/**
 * The first rounds also compile code and fill pools, so it is enough if a later one stays within its charge.
 */
const MAX_ROUNDS = 8;

describe('the prices of native memory @extended', () => {
  let folder: string;
  let node: MeasuredProcess;
  let ca: Buffer;
  let topicId: string;
  const opened: OpenCalls[] = [];

  // Each test needs a new process, because freed memory would hide its allocations.
  beforeEach(async () => {
    folder = temporaryFolder();
    const authority = new Authority(folder, 'ca');
    const { certificate, key } = authority.issue({ commonName: 'node', names: ['127.0.0.1'] });
    ca = readFileSync(authority.file);
    node = await MeasuredProcess.start('SSL', {
      'log.dirs': `${folder}/data`,
      'ssl.keystore.location': certificate,
      'ssl.keystore.key.location': key,
      'client.buffer.max.bytes': `${200 * 1024 * 1024}`,
    });
    const scene = new Scene(node.ports, folder);
    ({ topicId } = await scene.topic('large'));
    await scene.call('ProduceRecords', { topic: 'large', records: [{ value: randomBytes(900_000) }] });
    scene.disconnect();
  });

  afterEach(async () => {
    for (const calls of opened.splice(0)) calls.close();
    await node.stop();
    rmSync(folder, { recursive: true, force: true });
  });

  function socketTo(listener: string, protocol = 'h2'): readonly Socket[] {
    const options = { port: node.ports[listener]!, host: '127.0.0.1', ca, ALPNProtocols: [protocol] };
    return [
      (listener.endsWith('SECURE') ? connectTls(options) : connect(options)).setNoDelay().on('error', ignore),
    ];
  }

  /** Unless `mayBeFree`, a round without growth shows only that freed memory was reused. */
  async function expectCovered(
    count: number,
    open: () => Promise<OpenCalls>,
    mayBeFree = false,
  ): Promise<void> {
    const rounds: string[] = [];
    let before: Measurement | undefined;
    while (rounds.length < MAX_ROUNDS) {
      for (let at = 0; at < count; at++) {
        opened.push(await open());
        expect(await opened.at(-1)!.readOutcome()).to.equal(ACCEPTED);
      }
      const after = await node.command<Measurement>('measure', { isThorough: true });
      if (before !== undefined) {
        const nativeKib = ((after.nativeBytes - before.nativeBytes) / count) >> 10;
        const chargedKib = ((after.chargedBufferBytes - before.chargedBufferBytes) / count) >> 10;
        rounds.push(`${nativeKib} KiB for each connection, ${chargedKib} KiB charged`);
        if (process.env['PRICES'] === 'show') process.stdout.write(`${rounds.at(-1)}\n`);
        if ((nativeKib > 0 || mayBeFree) && nativeKib <= chargedKib) return;
      }
      before = after;
    }
    expect.fail(rounds.join('\n'));
  }

  for (const listener of ['CLIENT', 'CLIENT_SECURE']) {
    it(`cover idle connections to ${listener}`, () =>
      expectCovered(200, () => openGrpcCalls(socketTo(listener), methodOf('Watch'), [{}])));

    // Without TLS, an HTTP/1.1 connection has too little native memory to be measured in every round.
    const mayBeFree = listener === 'CLIENT';
    const overHttp1 = (text: string) => () => openHttp1Calls(socketTo(listener, 'http/1.1'), [text]);

    it(`cover idle HTTP/1.1 connections to ${listener}`, () =>
      expectCovered(200, overHttp1(http1Request('/tidemark.v1.AdminService/ListTopics', '{}')), mayBeFree));

    it(`cover open event streams on ${listener}`, () =>
      expectCovered(
        200,
        overHttp1(http1Request('/v1/topics/large/records?follow=true&start=latest')),
        mayBeFree,
      ));
  }

  it('cover what TLS keeps after a large response over gRPC', () => {
    const request = { creditBytes: 1_000_000, add: [{ topic: 'large', partition: 0 }] };
    return expectCovered(40, () =>
      openGrpcCalls(socketTo('CLIENT_SECURE'), methodOf('FetchStream'), [request]),
    );
  });

  it("cover what TLS keeps after a large response in Kafka's protocol", () => {
    const { fetch } = kafkaApis;
    const request = { topics: [{ topicId, partitions: [{ partitionMaxBytes: 1_000_000 }] }] };
    const frame = encoded(fetch, fetch.versions[1], request as never);
    return expectCovered(40, () => openKafkaCalls(socketTo('KAFKA_SECURE'), fetch as never, [frame]));
  });
});
