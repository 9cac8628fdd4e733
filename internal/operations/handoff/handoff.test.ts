import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, vi } from 'vitest';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { MADE_AT } from '../../../test/builders/certificates.ts';
import { aClusterFolder } from '../../../test/builders/cli.ts';
import { createManualClock } from '../../../test/builders/manual-clock.ts';
import { ONE_ADDRESS, oneMachine } from '../../../test/builders/one-machine.ts';
import { aTalosconfig } from '../../../test/builders/talosconfig.ts';
import { openEmbeddedStore } from '../../store/index.ts';
import { createClusterView } from '../cluster-view.ts';
import { credentialFiles } from './credential-files.ts';
import { acknowledge, issueCredentials } from './handoff.ts';

it("gives downloaded credentials the cluster's proxy without its password", async () => {
  using folder = aClusterFolder();
  const { bundle } = await aBundleDocument();
  const clock = createManualClock(MADE_AT);
  const talosconfig = await aTalosconfig(bundle.talos, MADE_AT, { endpoints: [ONE_ADDRESS] });
  writeFileSync(join(folder.path, 'talosconfig'), `${talosconfig}        proxy-url: http://me:hunter2@127.0.0.1:1\n`);
  const store = await openEmbeddedStore({ directory: folder.path, clock });
  using view = createClusterView({ store, clock, connections: oneMachine(bundle, clock).connections });
  const options = { store, view, clock, signal: new AbortController().signal, say: () => undefined };

  expect((await issueCredentials(options, credentialFiles(folder.path))).texts.talosconfig).toContain('hunter2');
  for (const text of Object.values((await issueCredentials(options)).texts)) {
    expect(text).toContain('proxy-url: http://127.0.0.1:1\n');
    expect(text).not.toContain('hunter2');
  }
});

it('keeps the current credentials if the operation was aborted before the acknowledgement', async () => {
  const files = { take: vi.fn() };

  await expect(acknowledge({ readOperation: async () => undefined }, files, 'rotate')).rejects.toThrow(
    'no longer exists',
  );

  expect(files.take).not.toHaveBeenCalled();
});
