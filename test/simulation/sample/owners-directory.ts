import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { aCaCluster } from './ca-cluster.ts';
import { exited } from './cli-cluster.ts';

/** A simulated cluster whose owner has a tool that writes old files back. */
export async function anOwnersDirectory(terminal = {}) {
  const cluster = await aCaCluster(1, {}, terminal);
  const at = (name: string) => join(cluster.path, name);
  const ok = async (line: string) => exited(await cluster.run(line));
  return {
    ...cluster,
    at,
    ok,
    rotate: (what: string) => ok(`cluster rotate --only ${what} --yes --follow --settle 1s`),
    copies: () =>
      readdirSync(at('documents'))
        .filter((name) => name.startsWith('unexported.'))
        .map((name) => `documents/${name}`),
    /** Returns a function that writes the present content of these files back. */
    remember(names = ['secrets.yaml', 'talosconfig']) {
      const contents = names.map((name) => readFileSync(at(name)));
      return () => {
        for (const [index, name] of names.entries()) writeFileSync(at(name), contents[index]);
      };
    },
    /** Runs the command that the status prints. */
    async recover(options = '') {
      const { stdout, stderr } = await cluster.run(`cluster status${options}`);
      const command = /restore the bundle .*run: ichor (.*)/i.exec(stdout + stderr)?.[1] ?? '';
      expect(command, stdout + stderr).toMatch(/^cluster credentials/);
      return ok(command);
    },
  };
}
