import { join } from 'node:path';
import { create } from '@bufbuild/protobuf';
import { expect, onTestFinished } from 'vitest';
import { ROTATION_POLICY, TALOS_OPERATION } from '../../../api/v1alpha1/resources/index.ts';
import { runCli } from '../../../internal/cli/run-cli.ts';
import { secretsInConfig } from '../../../internal/engine/leaks/held.ts';
import { createService } from '../../../internal/server/service.ts';
import { shapeFor } from '../../../internal/simulator/configuration.ts';
import { objectsOf, registerCluster } from '../../../internal/store/kubernetes/index.ts';
import { readLeaks } from '../../../internal/store/leaked-secrets.ts';
import { createSilentLogger } from '../../../internal/telemetry/index.ts';
import { RotationService } from '../../../proto/generated/ichor/v1/service_pb.ts';
import { aCliEnvironment, aFolder } from '../../builders/cli.ts';
import { bundleText } from '../../builders/own-bundle.ts';
import { createCluster } from '../journeys/cluster.ts';
import { CLUSTER, startManagement } from '../journeys/controller/management.ts';
import { createWitness } from '../journeys/witness.ts';

export const version = '1.14.1';
export const aWorld = (workers = 0, controlPlanes = 1) =>
  createCluster(1, { controlPlanes, workers, version, shape: shapeFor(version) });
export const heldIn = (world) => secretsInConfig(world.planes()[0].config, 'cp1').map(({ fingerprint }) => fingerprint);

/** Calls the server's handlers as a user with every right. */
export function apiOf(witness, fleet, cluster) {
  const options = { connections: witness.connect(), clock: witness.time.forUser(), log: createSilentLogger() };
  const service = createService({ ...options, fleet, version });
  const caller = { name: 'admin', authorize: async () => undefined };
  const context = { values: { get: () => async () => caller }, signal: new AbortController().signal };
  return (method, fields) =>
    witness.time.during(
      service[method](create(RotationService.method[method].input, { ...cluster, ...fields }), context),
    );
}

/** A simulated cluster that is registered with the real controller. `wrap` changes what the controller sees. */
export async function aManagedCluster(
  workers = 0,
  controlPlanes = 1,
  wrap = (connections) => connections,
  isOwn = false,
) {
  const world = await aWorld(workers, controlPlanes);
  const [witness, home] = [createWitness(world), aFolder()];
  const management = await startManagement({ ...witness, connect: () => wrap(witness.connect()) }, home.path, isOwn);
  onTestFinished(async () => {
    await management[Symbol.asyncDispose]();
    home[Symbol.dispose]();
  });
  const { client, fleet, store, wait } = management;
  const register = (name, bundle, address) =>
    registerCluster(client, { ...CLUSTER, name, endpoints: [address], bundle: Buffer.from(bundleText(bundle)) });
  await register(CLUSTER.name, world.bundle, world.planes()[0].address);
  const operations = objectsOf(client, TALOS_OPERATION, CLUSTER.namespace);
  async function run(line, options = {}) {
    const { environment, printed } = aCliEnvironment({
      directory: home.path,
      home: home.path,
      connections: witness.connect(),
      ...options,
    });
    const code = await witness.time.during(runCli(line.split(' '), { ...environment, clock: witness.time.forUser() }));
    return { code, ...printed };
  }
  return {
    world,
    register,
    management,
    whileStopped: (work) => witness.time.during(management.restart(work)),
    applies: witness.applies,
    home: home.path,
    run,
    ichor: (line) =>
      run(`${line} --kubeconfig ${join(home.path, '.kube/config')} -n ${CLUSTER.namespace} --cluster ${CLUSTER.name}`),
    operations,
    leaked: async () => (await readLeaks(store)).map(({ fingerprint }) => fingerprint),
    held: () => heldIn(world),
    rotate: (name, rotation) =>
      operations.create(name, { spec: { clusterRef: { name: CLUSTER.name }, type: 'rotation', rotation } }),
    policy: (spec) =>
      objectsOf(client, ROTATION_POLICY, CLUSTER.namespace).create('keys', {
        spec: { clusters: { names: [CLUSTER.name] }, ...spec },
      }),
    call: apiOf(witness, fleet, { namespace: CLUSTER.namespace, cluster: CLUSTER.name }),
    async until(name, reason) {
      const status = async () => (await operations.get(name))?.status;
      for (let tries = 0; tries < 150 && (await status())?.reason !== reason; tries += 1) await wait(2_000);
      expect((await status())?.reason, JSON.stringify([(await status())?.message, witness.story])).toBe(reason);
      return await status();
    },
  };
}
