import type { OperationSpec, TalosOperation } from '../../../../api/v1alpha1/index.ts';
import { clientOptionsOf } from '../../../../internal/cli/clients/options.ts';
import { flag, list, type OptionValues, text } from '../../../../internal/cli/command.ts';
import { workloadOptionsOf } from '../../../../internal/cli/workload-options.ts';
import { renderJoinConfig } from '../../../../internal/engine/join-config.ts';
import { writeConfiguration } from '../../../../internal/simulator/configuration.ts';
import { isSameKey, storageKeysOf } from '../../../../internal/simulator/encryption.ts';
import { storedObjects, storeUnder } from '../../../../internal/simulator/kube/at-rest.ts';
import { parseCommand } from '../../../support/parse-command.ts';
import { type Finished, onlookerInput } from '../afterwards.ts';
import { withKeyRotation } from '../manual-key-rotation.ts';
import { happenToOperation } from '../operation-happenings.ts';
import type { Terminal } from './hands.ts';

/** What each command that a remedy may name does to the spec. */
const SPEC_CHANGES: Readonly<Record<string, (options: OptionValues, spec: OperationSpec) => Partial<OperationSpec>>> = {
  'operation resume': (options) => ({
    paused: false,
    ...workloadOptionsOf(options),
    ...clientOptionsOf(options),
    ...(text(options, 'unreachableEndpoints') === 'report' && { unreachableEndpoints: 'Report' }),
    ...(text(options, 'evacuationHook') !== undefined && { evacuationHook: undefined }),
  }),
  'operation retire-node': (options, { retiredNodes = [] }) => {
    const name = text(options, 'node') ?? '';
    const request = flag(options, 'cancel') ? [] : [{ name, ...(flag(options, 'replace') && { replace: true }) }];
    return { retiredNodes: [...retiredNodes.filter((each) => each.name !== name), ...request] };
  },
  'cluster rotate': (options, { rotation, keyRotation }) => {
    const approved = list(options, 'approveNode')?.map((name) => ({ name }));
    const keys = {
      ...(flag(options, 'approve') && { awaitApproval: false }),
      ...(text(options, 'oldTokens') === 'invalidate' && { oldTokens: 'Invalidate' as const }),
      ...(options.purgeHistory === false && { purgeHistory: false }),
    };
    return {
      ...(approved && { rotation: { ...rotation, nodes: [...(rotation?.nodes ?? []), ...approved] } }),
      ...(Object.keys(keys).length > 0 && { keyRotation: { ...keyRotation, ...keys } }),
    };
  },
};

/**
 * Imitates the CLI on the in-memory store, which real commands cannot open. It parses each command with the real
 * parser, and stores what the command would. The tests in `journeys/` run the real commands on a directory.
 */
export function createTerminal(run: Finished): Terminal {
  const { world, store, scenario, faults, operation: name } = run;
  return {
    async run(args) {
      const command = await parseCommand(args);
      if (command.name === 'operation abort') return happenToOperation(world, store, name, { at: 0, what: 'delete' });
      if (command.name === 'etcd reencrypt') return reencrypt(run);
      const change = SPEC_CHANGES[command.name];
      if (change === undefined) throw new Error(`the search cannot run ichor ${args.join(' ')}`);
      store.edit(name, (current) => withSpec(current, change(command.options, current.spec)));
    },
    async configFor({ name: hostname, role, born }, args) {
      const operation = store.operations.get(name);
      if (args === undefined || operation === undefined) {
        const { bundle } = store.document;
        const { shape = 'typed', virtualIp } = scenario;
        return withKeyRotation(world, writeConfiguration({ role, hostname, shape, bundle, virtualIp }));
      }
      await parseCommand(args);
      const input = { ...onlookerInput(world, store, faults), operation };
      return (await world.clock.run(renderJoinConfig(input, withKeyRotation(world, born), 'its usual config'))).text;
    },
  };
}

function withSpec(operation: TalosOperation, change: Partial<OperationSpec>): TalosOperation {
  const { metadata, spec } = operation;
  return { ...operation, metadata: { ...metadata, generation: metadata.generation + 1 }, spec: { ...spec, ...change } };
}

/**
 * Imitates `ichor etcd reencrypt`: rewrites each unreadable object whose key is in the store, with a key that the
 * control planes share. A control plane that writes with a retired key is ignored, unless all do. An object under a
 * retired key counts as unreadable once any of the remaining control planes lacks that key.
 */
function reencrypt({ world, store }: Finished): void {
  const isIn = (name: string, secret = ''): boolean =>
    secret !== '' && store.texts.get(name)?.includes(secret) === true;
  const all = world.planes().map(({ config }) => storageKeysOf(config));
  const current = all.filter(([writer]) => !isIn('retired-keys.yaml', writer?.secret));
  const planes = current.length > 0 ? current : all;
  const shared = planes.flat().filter((each) => planes.every((keys) => keys.some((other) => isSameKey(each, other))));
  const [key] = shared;
  if (key === undefined) return;
  for (const object of storedObjects(world)) {
    const isRetired = isIn('retired-keys.yaml', object.key.secret);
    const isRead = (isRetired ? shared : planes.flat()).some((each) => isSameKey(each, object.key));
    if (!isRead && (isRetired || isIn('keyrotation.yaml', object.key.secret))) storeUnder(world, { ...object, key });
  }
}
