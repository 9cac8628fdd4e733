import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll } from 'vitest';
import { createKubeClient, fromKubeconfig, readNode } from '../../../pkg/kube/index.ts';
import { buildIchor } from '../../e2e/ichor-process.ts';
import { BIND_WEB_ROLE } from '../../simulation/sample/web-role.ts';
import { folderOf } from '../../support/folder.ts';
import { checkOutRelease, type SourceEdit } from '../../support/released-ichor.ts';
import { output, run } from '../../support/run.ts';

/** The path of the `ichor` that is built from the current sources. */
export const CURRENT = await buildIchor();

/** Builds a release before the suite's tests and removes it after them. Gives the paths of its source and program. */
export function releaseForSuite(commit: string, edit?: SourceEdit) {
  let release: Awaited<ReturnType<typeof checkOutRelease>>;
  beforeAll(async () => {
    release = await checkOutRelease(commit, edit);
  });
  afterAll(() => release?.[Symbol.asyncDispose]());
  return { tree: () => release.path, released: () => join(release.path, 'dist', 'ichor.js') };
}

/**
 * The lab options for a key rotation by release 049db94. That release waits forever if two API servers of a node start
 * in the same second. At this speed, as on real Talos, a server takes more than a second to become ready.
 */
export const SLOWER_RESTARTS = ['--boot-seconds', '5'];

/** Starts a lab on which both the current `ichor` and an older release can run. */
export async function aLab(...options: string[]) {
  const home = await folderOf({});
  const directory = join(home.path, 'lab');
  const env = { HOME: home.path, KUBECONFIG: undefined, TALOSCONFIG: undefined };
  const size = ['--control-planes', '1', '--workers', '1'];
  const speed = options.includes('--boot-seconds') ? [] : ['--boot-seconds', '0.5'];
  await output(process.execPath, [CURRENT, 'lab', 'up', directory, ...size, ...speed, ...options], { env });
  return {
    directory,
    async ask(program: string, line: string) {
      const args = [program, ...line.split(' '), '--output', 'json'];
      const { code, stdout, stderr } = await run(process.execPath, args, { env, cwd: directory });
      return { code, stderr, json: stdout === '' ? {} : JSON.parse(stdout) };
    },
    async [Symbol.asyncDispose]() {
      await output(process.execPath, [CURRENT, 'lab', 'down', directory], { env });
      await home[Symbol.asyncDispose]();
    },
  };
}

async function clientOf(directory: string) {
  const where = join(directory, 'kubeconfig');
  return createKubeClient(await fromKubeconfig(await readFile(where, 'utf8'), { where }));
}

/** Whether the lab's control plane is cordoned. */
export async function isCordoned({ directory }: { readonly directory: string }): Promise<boolean> {
  const client = await clientOf(directory);
  const node = await readNode(client, 'cp1').finally(() => client.close());
  return node.spec.unschedulable === true;
}

/** Gives the lab's web server a role. A plan has a `step` only for a workload that may use the API. */
export async function bindWebRole({ directory }: { readonly directory: string }): Promise<void> {
  const client = await clientOf(directory);
  await client
    .request({ ...BIND_WEB_ROLE, contentType: 'application/json', doing: 'bind a role' })
    .finally(() => client.close());
}
