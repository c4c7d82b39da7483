// Runs a seed with production nodes and with every kind of client that its workloads name.

import { ClientLoad } from '../clients/client-load.ts';
import { KafkaLoad } from '../kafka/kafka-load.ts';
import { productionNodes } from './nodes/production-node.ts';
import { runSeed, type SeedOptions, type SeedResult } from './run-seed.ts';

export type ProductionRun = Omit<SeedOptions, 'factory' | 'clients' | 'kafka'> &
  Required<Pick<SeedOptions, 'schedule' | 'loads'>>;

export function runProduction(run: ProductionRun): Promise<SeedResult> {
  return runSeed({
    ...run,
    factory: productionNodes(run.seed, run.loads),
    clients: (world, options, prng) => new ClientLoad(world, options, prng),
    kafka: (world, history, options, prng) => new KafkaLoad(world, history, options, prng),
  });
}
