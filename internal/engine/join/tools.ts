import { readJoinSecrets, renderJoinSecrets, usesKubeSpan } from '../../../pkg/machineconfig/index.ts';
import { type JoinSecrets, type JoinTarget, joinFingerprints, newJoinSecrets } from '../../../pkg/pki/index.ts';
import type { NodeJoin } from '../../rotation/join/observation.ts';

/** The random or slow functions of a join secret rotation. The simulator replaces them with repeatable ones. */
export interface JoinTools {
  newSecrets(targets: readonly JoinTarget[]): JoinSecrets;
  readConfig(text: string, where: string): Omit<NodeJoin, 'loaded'>;
  readonly render: typeof renderJoinSecrets;
}

/** The real functions that generate, read and render join secrets. The simulator replaces them. */
export const JOIN_TOOLS: JoinTools = {
  newSecrets: (targets) => newJoinSecrets(targets),
  readConfig: (text, where) => ({
    config: joinFingerprints(readJoinSecrets(text, where)),
    usesKubeSpan: usesKubeSpan(text, where),
  }),
  render: renderJoinSecrets,
};
