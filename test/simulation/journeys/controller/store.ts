import { join } from 'node:path';
import { objectsOf, SECRET } from '../../../../internal/store/kubernetes/index.ts';
import { sourceOf } from '../command.ts';
import type { Store } from '../stores.ts';
import type { Witness } from '../witness.ts';
import { createKubectl } from './kubectl.ts';
import { CLUSTER, startManagement } from './management.ts';

const BUNDLE = `${CLUSTER.name}-bundle`;

/**
 * A store in a new simulated management cluster. Operations that the user initiates go through kubectl, and other
 * commands through the CLI.
 */
export async function controllerStore(witness: Witness, home: string): Promise<Store & AsyncDisposable> {
  const management = await startManagement(witness, home);
  const { api } = management;
  const kubectl = createKubectl(witness, management);
  const selection = ['--kubeconfig', join(home, '.kube', 'config'), '-n', CLUSTER.namespace];
  const setBundle = (encoded: string | undefined): Promise<unknown> =>
    objectsOf(management.client, SECRET, CLUSTER.namespace).patch(BUNDLE, { data: { 'secrets.yaml': encoded } });
  return {
    optionsFor({ name }, args) {
      if (args.includes('-n')) return [];
      return name === 'cluster register' ? selection : [...selection, '--cluster', CLUSTER.name];
    },
    perform(command, args, watching) {
      const { name, isOwn, isDryRun, targets, excluded } = command;
      if (name === 'operation abort') return kubectl.abort(args[2]?.startsWith('-') ? undefined : args[2], watching);
      if (name === 'operation resume' && isOwn) return kubectl.exclude(excluded);
      if (name !== 'cluster rotate' || isDryRun) return undefined;
      if (targets.length === 0 || (watching.repeats && kubectl.isBusy())) return kubectl.resume(watching);
      return isOwn ? kubectl.rotate(command, sourceOf(args), watching) : undefined;
    },
    open: async () => management.store,
    contents: () =>
      kubectl.isBusy() || kubectl.isCleaningUp()
        ? undefined
        : new Map(
            api
              .all('secrets')
              .flatMap(({ data = {} }) => Object.entries(data))
              // Ignore the history, because the controller may write it whenever it refreshes the status.
              .filter(([key]) => key.endsWith('.yaml') && key !== 'cluster-history.yaml'),
          ),
    copy() {
      const secrets = api.all('secrets');
      return () => api.restore('secrets', secrets);
    },
    commit() {
      const committed = api.all('secrets').find(({ metadata }) => metadata.name === BUNDLE)?.data?.['secrets.yaml'];
      return () => setBundle(committed);
    },
    useAsBundle: (text) => setBundle(Buffer.from(text).toString('base64')),
    views: management.views,
    schedule: (isOn) => (isOn ? kubectl.schedule().then(() => management.wait(70_000)) : kubectl.endSchedule()),
    [Symbol.asyncDispose]: management[Symbol.asyncDispose],
  };
}
