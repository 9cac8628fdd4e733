import { loadavg } from 'node:os';
import { CA_TARGETS } from '../../../api/v1alpha1/index.ts';
import { createEngine, runOperation } from '../../../internal/engine/index.ts';
import { specOf } from '../../../internal/operations/request.ts';
import { createMint, createWorld } from '../../../internal/simulator/index.ts';
import { acknowledge } from '../../simulation/ports/engine.ts';
import { createFaultPlan, createProcess, createSimConnections, createSimStore } from '../../simulation/ports/index.ts';
import { type Counts, underLoad } from './load.ts';

// Rotates all four CAs of one simulated cluster and prints the figures as JSON. Arguments: NODES [BATCH_SIZE].
const [nodes = 50, workerBatchSize] = process.argv.slice(2).map(Number);
const mint = await createMint(2);
const world = createWorld({ seed: 1, controlPlanes: 3, workers: nodes - 3, mint });
const { clock } = world;
const store = createSimStore(world);
const faults = createFaultPlan(world, []);
const self = createProcess('scale');
const counts: Counts = { talosCalls: 0, kubernetesCalls: 0, podsListed: 0, workersListed: 0, peakConnections: 0 };
const names = world.machines().map(({ name }) => name);
const connections = underLoad(createSimConnections(world, self, faults), names, counts);
// This engine parses and renders every machine config itself, unlike the one in the fault-injection simulations.
const engine = createEngine({
  ports: { clock, connections, store: store.open(self, faults) },
  newCa: async (target) => mint.ca(target, 1),
  issueLeaf: (ca, profile) => mint.issue(ca, profile, clock),
});
const { name } = store.create(
  'rotate',
  specOf({ command: 'rotate-ca', targets: CA_TARGETS, given: { workerBatchSize } }),
).metadata;

const end = await clock.run(
  runOperation({
    ...{ engine, clock, name },
    onLook({ decision, operation }) {
      if (decision.kind === 'blocked') throw new Error(`blocked in ${operation.status.stage}: ${decision.message}`);
      acknowledge(world, store, operation);
      return false;
    },
  }),
);

const { maxRSS, userCPUTime, systemCPUTime } = process.resourceUsage();
const figures = {
  ...{ nodes, batch: workerBatchSize ?? 'default', end, ...counts },
  simulatedMinutes: Math.round(clock.monotonic() / 60_000),
  peakMB: Math.round((maxRSS * 1024) / 1e6),
  cpuSeconds: Math.round((userCPUTime + systemCPUTime) / 1e6),
  hostLoad: Math.round(loadavg()[0] ?? 0),
};
process.stdout.write(`${JSON.stringify(figures)}\n`);
