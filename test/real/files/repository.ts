import { readFileSync, writeFileSync } from 'node:fs';
import { openEmbeddedStore } from '../../../internal/store/index.ts';
import { anOwnersDirectory } from '../../simulation/sample/owners-directory.ts';
import { output } from '../../support/run.ts';
import { aSopsUser } from '../../support/sops.ts';

export const owner = await aSopsUser();
export const SEAL = `sops encrypt -i --age ${owner.recipient}`;
export const NEW_TOKEN = 'ghijkl.fedcba9876543210';

/** A simulated cluster whose directory is a repository, with a bundle to rotate to in `next.yaml`. */
export async function aRepository(tracked: string, before = 'true') {
  const env: Record<string, string> = { ...owner.env };
  const terminal = { openStore: openEmbeddedStore, env, stdin: '' };
  const cluster = await anOwnersDirectory(terminal);
  const sh = (line: string) => output('sh', ['-ec', line], { cwd: cluster.path, env: owner.env });
  const bundle = readFileSync(cluster.at('secrets.yaml'), 'utf8');
  writeFileSync(cluster.at('next.yaml'), bundle.replace(/ token: .*/, ` token: ${NEW_TOKEN}`));
  const track = (names: string) =>
    sh(`git add -f ${names}; git -c user.name=t -c user.email=t@example.com commit -qm a`);
  await sh(`git init -q; ${before}`);
  await track(tracked);
  Object.assign(env, { TALOSCONFIG: cluster.at('my-talos'), KUBECONFIG: cluster.at('my-kube') });
  return { ...cluster, sh, track, terminal };
}

export const filtered = (name: string, command = `age -r ${owner.recipient}`) =>
  `echo '*.yaml filter=${name}' >.gitattributes; git config filter.${name}.clean '${command}'`;
export const cureIn = (text: string) =>
  `${/Run: (git .*)/.exec(text)?.[1]}; git -c user.name=t -c user.email=t@example.com commit -qm b`;
