import type { CommandText } from '../../../api/v1alpha1/index.ts';
import { DEFAULT_SETTINGS, type Settings } from '../../rotation/context.ts';
import { commandLine } from '../../store/command-line.ts';
import type { ClusterContext } from '../cluster-view.ts';
import { type DriftReport, inspectDrift } from '../recovery/inspect.ts';

/** What a caller passes to admission: the cluster, a formatter for suggested commands, and the engine settings. */
export interface Asking extends ClusterContext {
  readonly commandText?: CommandText | undefined;
  readonly settings?: Settings | undefined;
  /** Where a hand-off writes the credentials, if the store has no directory. */
  readonly credentialDirectory?: string | undefined;
}

/** What the admission checks know about a cluster. Nodes are read only when a check needs them. */
export interface Facts extends ClusterContext {
  readonly commandText: CommandText;
  readonly settings: Settings;
  readonly credentialDirectory?: string | undefined;
  /** How the nodes differ from the bundle. It is read once. */
  readonly drift: () => Promise<DriftReport>;
}

/** Builds the input of the admission checks. A caller that has already read the drift can supply it with `read`. */
export function factsOf(cluster: Asking, read?: () => Promise<DriftReport>): Facts {
  const { store, view, clock, settings = DEFAULT_SETTINGS } = cluster;
  const selection = store.directory === undefined ? [] : ['--dir', store.directory];
  let drift: Promise<DriftReport> | undefined;
  return {
    ...{ store, view, clock, settings, onActivity: cluster.onActivity },
    credentialDirectory: store.directory ?? cluster.credentialDirectory,
    commandText: cluster.commandText ?? ((args) => commandLine(args, selection)),
    drift() {
      drift ??= read?.() ?? inspectDrift({ store, clock, connections: view.session.connections }, view);
      return drift;
    },
  };
}
