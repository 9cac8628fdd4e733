import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { aFolder, runInProcess } from '../../test/builders/cli.ts';

const FILES = {
  'prod/secrets.yaml': '',
  'my lab/talsecret.sops.yaml': '',
  'notes/README.md': '',
  'broken/topf.yaml': 'secretsPath: [',
  'edge/registered-as.json': JSON.stringify({ context: 'hub', namespace: 'ichor', name: 'east', uid: '1' }),
};

it.each(['operation explain', 'operation abort --yes', 'cluster status prdo', 'cluster rotate-ca --dir prdo --yes'])(
  '%s lists the cluster directories that exist, and chooses none',
  async (line) => {
    using folder = aFolder();
    for (const [name, content] of Object.entries(FILES)) {
      mkdirSync(join(folder.path, name, '..'));
      writeFileSync(join(folder.path, name), content);
    }

    const { code, stderr } = await runInProcess(line.split(' '), { directory: folder.path });

    expect(code).toBe(6);
    expect(stderr.trimEnd().split('\n').slice(2)).toEqual([
      '  --context hub -n ichor --cluster east',
      "  --dir 'my lab'",
      '  --dir prod',
    ]);
  },
);
