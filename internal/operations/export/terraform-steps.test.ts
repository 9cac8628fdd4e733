import { expect, it } from 'vitest';
import { folderOf } from '../../../test/support/folder.ts';
import { run } from '../../../test/support/run.ts';
import { terraformSteps } from './terraform-steps.ts';

const TERRAFORM = 'terraform() { if [ "$2" = list ]; then echo "$STATE"; else echo "$*" >&2; fi; }';
const PROD = 'module.talos["a b"].talos_machine_secrets.main';

it.each([
  [['talos_machine_bootstrap.this', PROD], `state pull\nstate rm ${PROD}\nimport ${PROD} new.yaml\nplan\n`],
  [['talos_machine_secrets.this', PROD], ''],
  [['talos_machine_bootstrap.this'], ''],
])('without a known address, the steps change only a state with one bundle: %j', async (state, calls) => {
  await using folder = await folderOf({ 'new.yaml': 'keys' });
  const script = [TERRAFORM, ...terraformSteps('new.yaml', undefined)].join('\n');
  const env = { STATE: state.join('\n'), TMPDIR: folder.path };

  const { code, stderr } = await run('sh', ['-c', script], { cwd: folder.path, env });

  expect([code, stderr]).toEqual([calls === '' ? 1 : 0, calls]);
});
