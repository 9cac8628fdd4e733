import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import {
  type AgeCredentials,
  backupKey,
  bundleFingerprint,
  createEnvelope,
  createRotationRecord,
  exportFingerprint,
  isAgeEncrypted,
  openBundle,
} from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { aNewCa, bundleFixture } from '../../../test/builders/bundle.ts';
import { StaleOperationError } from '../error.ts';
import { type EmbeddedStore, type EmbeddedStoreOptions, openEmbeddedStore } from './directory-store.ts';
import { createProcesses } from './process-identity.ts';

const spec = { type: 'CARotation', paused: false, restartWorkloads: 'Never', previousBundle: 'Archive' } as const;
const entry = {
  time: 't',
  operation: 'uid-1',
  stage: 'Accepting',
  effect: 'apply',
  phase: 'before',
  message: 'm',
} as const;

let directory: string;
const at = (name: string) => join(directory, name);

beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), 'ichor-store-'));
  writeFileSync(at('secrets.yaml'), bundleFixture('secrets-v1.14.txt'), { mode: 0o600 });
});

afterEach(() => rmSync(directory, { recursive: true, force: true }));

const open = (options: Partial<EmbeddedStoreOptions> = {}) => openEmbeddedStore({ directory, ...options });

async function openLocked(options: Partial<EmbeddedStoreOptions> = {}): Promise<EmbeddedStore> {
  const store = await open(options);
  await store.acquireLock({ purpose: 'a test' });
  return store;
}

describe('the bundle file that secretsPath in topf.yaml points to', () => {
  function name(path: string, text = `secretsPath: ${path}\n`): void {
    mkdirSync(at('private'), { recursive: true });
    writeFileSync(at('private/home.yaml'), bundleFixture('secrets-v1.9.txt'), { mode: 0o600 });
    writeFileSync(at('topf.yaml'), text);
  }
  const used = async () => (await (await open()).readBundle()).path;

  it.each([
    ['a relative path', () => name('./private/home.yaml')],
    ['an absolute path', () => name(at('private/home.yaml'))],
    ['a file with a byte order mark and CRLF', () => name('', '\uFEFF---\r\nsecretsPath: "private/home.yaml"\r\n')],
  ])('is used in place of secrets.yaml, given %s', async (_name, write) => {
    write();

    expect(await used()).toBe(at('private/home.yaml'));
  });

  it('is ignored in favor of a secrets.yaml that was imported into the cluster directory', async () => {
    name('private/home.yaml');
    writeFileSync(at('imported-from.json'), '{}');

    expect(await used()).toBe(at('secrets.yaml'));
  });

  it('is not passed over for secrets.yaml if topf.yaml is invalid', async () => {
    name('', 'secretsPath: private/home.yaml\ndata:\n\ta: b\n');
    await expect(used()).rejects.toThrow(at('topf.yaml'));

    name('', 'data:\n\ta: b\n');
    expect(await used()).toBe(at('secrets.yaml'));
  });

  it('is named in the error if neither that file nor secrets.yaml exists', async () => {
    name('private/gone.yaml');
    rmSync(at('secrets.yaml'));

    await expect(used()).rejects.toThrow(at('private/gone.yaml'));
  });
});

describe('a bundle in a store', () => {
  it('causes an error if it is missing, empty or damaged, and is not recreated', async () => {
    const store = await openLocked();
    const text = readFileSync(at('secrets.yaml'), 'utf8');

    for (const [damage, message] of [
      [
        undefined,
        `${at('secrets.yaml')}: no secrets bundle found. Expected secrets.yaml, talsecret.sops.yaml or secrets.sops.yaml`,
      ],
      ['', `${at('secrets.yaml')}: is empty. Restore it from a backup`],
      [text.slice(0, 4000), /secrets\.yaml:\d+: /],
      [text.replace(/ {4}os:\n.*\n.*\n/, ''), /certs\.os\.crt: is missing or empty/],
    ] as const) {
      rmSync(at('secrets.yaml'), { force: true });
      if (damage !== undefined) writeFileSync(at('secrets.yaml'), damage, { mode: 0o600 });

      await expect(store.readState()).rejects.toThrow(message);
      await expect(store.replaceBundle('x', { etcd: await aNewCa('etcd') })).rejects.toThrow(message);
      expect(readdirSync(directory).filter((name) => name.startsWith('secrets'))).toEqual(
        damage === undefined ? [] : ['secrets.yaml'],
      );
    }
  });

  it('is replaced atomically, and the previous bundle is archived, encrypted with the backup key', async () => {
    const store = await openLocked();
    const { bundle } = await store.readBundle();
    const record = createRotationRecord(bundle, { etcd: await aNewCa('etcd') }, { operation: 'uid-1' });
    await store.writeRecord(record);

    await store.replaceBundle(bundleFingerprint(bundle), record.targets);

    const state = await store.readState();
    expect(state.bundle.etcd.certificate.fingerprint).toBe(record.targets.etcd?.certificate.fingerprint);
    expect(state.previous && exportFingerprint(state.previous)).toBe(exportFingerprint(bundle));
    await store.removeRecord();
    await store.settlePrevious('Archive');
    await store.settlePrevious('Archive');
    expect(readdirSync(directory).filter((name) => name.startsWith('secrets'))).toEqual(['secrets.yaml']);
    const [name = ''] = readdirSync(at('archive'));
    const archived = readFileSync(at(`archive/${name}`));
    expect(isAgeEncrypted(archived, name)).toBe(true);
    const passphrase = Secret.of('passphrase', backupKey(state.bundle).expose());
    expect(exportFingerprint((await openBundle(archived, { path: name, passphrase })).bundle)).toBe(
      exportFingerprint(bundle),
    );
  });

  it('is not rewritten by a repeat of the same replacement, or by a replacement based on an outdated bundle', async () => {
    const store = await openLocked();
    const { bundle } = await store.readBundle();
    const talos = await aNewCa('talos');
    await store.replaceBundle(bundleFingerprint(bundle), { talos });
    const written = readFileSync(at('secrets.yaml'));

    await store.replaceBundle(bundleFingerprint(bundle), { talos });
    await expect(store.replaceBundle(bundleFingerprint(bundle), { etcd: await aNewCa('etcd') })).rejects.toMatchObject({
      kind: 'conflict',
      outcome: 'not-done',
    });

    expect(readFileSync(at('secrets.yaml')).equals(written)).toBe(true);
  });

  it('is deleted instead of archived after it is replaced, if previousBundle is Remove', async () => {
    const store = await openLocked();
    const { bundle } = await store.readBundle();
    await store.replaceBundle(bundleFingerprint(bundle), { etcd: await aNewCa('etcd') });

    await store.settlePrevious('Remove');

    expect(readdirSync(directory).sort()).toEqual(['.gitignore', 'documents', 'lock', 'secrets.yaml']);
    expect(await store.kept.copies()).toMatchObject([{ state: 'current' }]);
  });

  it('stays age-encrypted through a rotation, and the rotation record and the previous bundle are encrypted too', async () => {
    const passphrase = Secret.of('passphrase', 'a b c d');
    const credentials: AgeCredentials = { passphrase, scryptWorkFactor: 6 };
    const sealed = await createEnvelope(credentials, { armored: true }).seal(
      bundleFixture('secrets-v1.14.txt'),
      'secrets.yaml',
    );
    writeFileSync(at('secrets.yaml'), sealed);
    const store = await openLocked({ credentials });
    const { bundle } = await store.readBundle();
    const record = createRotationRecord(bundle, { etcd: await aNewCa('etcd') }, { operation: 'uid-1' });

    await store.writeRecord(record);
    await store.replaceBundle(bundleFingerprint(bundle), record.targets);

    const [previous = ''] = readdirSync(directory).filter((name) => name.startsWith('secrets.previous'));
    for (const name of ['secrets.yaml', 'rotation.yaml', previous])
      expect(isAgeEncrypted(readFileSync(at(name)), name)).toBe(true);
    const again = await open({ credentials });
    expect((await again.readState()).record?.targets.etcd?.certificate.fingerprint).toBe(
      record.targets.etcd?.certificate.fingerprint,
    );
    await store.settlePrevious('Archive');
    const [archived = ''] = readdirSync(at('archive'));
    expect(
      (await openBundle(readFileSync(at(`archive/${archived}`)), { path: archived, passphrase })).bundle.clusterId,
    ).toBe(bundle.clusterId);
  });
});

describe('a rotation record in a store', () => {
  it('is not overwritten by another operation, nor with different keys by the same operation', async () => {
    const store = await openLocked();
    const { bundle } = await store.readBundle();
    const record = createRotationRecord(bundle, { etcd: await aNewCa('etcd') }, { operation: 'uid-1' });
    await store.writeRecord(record);

    await store.writeRecord(record);
    for (const operation of ['uid-1', 'uid-2']) {
      const other = createRotationRecord(bundle, { etcd: await aNewCa('etcd') }, { operation });
      await expect(store.writeRecord(other)).rejects.toThrow(
        'rotation.yaml: holds the new CAs of the operation with uid uid-1. Finish or delete that operation first; nothing was changed',
      );
    }

    expect((await store.readState()).record?.targets.etcd?.certificate.fingerprint).toBe(
      record.targets.etcd?.certificate.fingerprint,
    );
    await store.removeRecord();
    await store.removeRecord();
    expect((await store.readState()).record).toBeUndefined();
  });

  it("cannot be changed by a process that never took the store's lock or has lost it", async () => {
    const store = await open();
    await expect(store.removeRecord()).rejects.toMatchObject({ kind: 'not-locked' });

    await store.acquireLock({ purpose: 'a test' });
    const second = await open();
    await expect(second.acquireLock({ purpose: 'another' })).rejects.toThrow(
      /: process \d+ on .* has held the lock since .* \(a test\)\. Wait for it or stop it/,
    );
    // The owner is alive, so the error does not suggest taking over the lock.
    await expect(second.acquireLock({ purpose: 'another', takeOver: true })).rejects.toThrow(/Wait for it or stop it$/);
    // Another process takes over the lock, as it would from a host that is gone.
    writeFileSync(at('lock/owner/99'), '{}');

    await expect(store.removeRecord()).rejects.toMatchObject({ kind: 'lock-lost', outcome: 'not-done' });
    await expect(store.appendAudit(entry)).rejects.toMatchObject({ kind: 'lock-lost' });
  });
});

describe('the lock of a store', () => {
  it('needs --take-over on a system without /proc if the process ID of its owner is in use', async () => {
    const processes = createProcesses('/no such folder');
    const first = await open({ processes });
    await first.acquireLock({ purpose: 'before the reboot' });

    const second = await open({ processes });
    await expect(second.acquireLock({ purpose: 'a test' })).rejects.toThrow(
      /\(before the reboot\)\. Wait for it or stop it; if it has exited and its process ID was reused, use --take-over$/,
    );
    const lock = await second.acquireLock({ purpose: 'a test', takeOver: true });

    expect(lock.takenFrom?.purpose).toBe('before the reboot');
    await expect(first.removeRecord()).rejects.toMatchObject({ kind: 'lock-lost' });
  });

  it('is refused with a hint to use --take-over if its owner is on a different host', async () => {
    const first = await open();
    await first.acquireLock({ purpose: 'a test' });
    const here = createProcesses();
    const processes = { ...here, self: () => ({ ...here.self(), host: 'elsewhere' }) };

    const second = await open({ processes });

    await expect(second.acquireLock({ purpose: 'a test' })).rejects.toThrow(
      /Wait for it or stop it; if that process has exited, use --take-over$/,
    );
  });
});

describe('operations in a store', () => {
  it('reject duplicate names and stale updates, and outlive deletion until their last finalizer is removed', async () => {
    const store = await open();
    const made = await store.createOperation({ name: 'rotate-1', spec, finalizers: ['f'] });
    await expect(store.createOperation({ name: 'rotate-1', spec })).rejects.toMatchObject({ kind: 'exists' });

    const paused = await store.updateOperation(made, {
      spec: { paused: true },
      annotations: { 'ichor.maesh.dev/credentials-handoff': 'x', a: 'b' },
    });
    await expect(store.updateOperation(made, { spec: { paused: false } })).rejects.toBeInstanceOf(StaleOperationError);
    const dropped = await store.updateOperation(paused, { dropHandoff: true });
    const deleting = await store.deleteOperation('rotate-1');

    expect([made, paused, dropped].map(({ metadata }) => [metadata.resourceVersion, metadata.generation])).toEqual([
      ['1', 1],
      ['2', 2],
      ['3', 2],
    ]);
    expect(dropped.metadata.annotations).toEqual({ a: 'b' });
    expect((await store.listOperations()).map(({ metadata }) => metadata.deletionTimestamp)).toEqual([
      deleting?.metadata.deletionTimestamp,
    ]);
    if (deleting === undefined) throw new Error('gone');
    await store.updateOperation(deleting, { finalizers: [] });
    expect(await store.readOperation('rotate-1')).toBeUndefined();
    expect(await store.deleteOperation('rotate-1')).toBeUndefined();
  });

  it('reject an update that was meant for a deleted operation of the same name', async () => {
    const store = await open();
    const seen = await store.createOperation({ name: 'rotate-1', spec });
    await store.deleteOperation('rotate-1');
    await store.createOperation({ name: 'rotate-1', spec });

    await expect(store.updateOperation(seen, { annotations: { a: 'b' } })).rejects.toBeInstanceOf(StaleOperationError);
  });

  it('are cached as read-only objects, and read again after another writer changes them', async () => {
    const [mine, theirs] = [await open(), await open()];
    const made = await mine.createOperation({ name: 'rotate-1', spec });

    const seen = await mine.readOperation('rotate-1');
    expect(await mine.readOperation('rotate-1')).toBe(seen);
    expect((await mine.listOperations())[0]).toBe(seen);
    expect(() => Object.assign(seen?.metadata.annotations ?? {}, { a: 'b' })).toThrow(TypeError);
    await theirs.updateOperation(made, { spec: { paused: true } });
    expect((await mine.readOperation('rotate-1'))?.spec.paused).toBe(true);
    rmSync(at('operations/rotate-1.yaml'));
    expect(await mine.readOperation('rotate-1')).toBeUndefined();
  });

  it('lose no update when twenty writers in two store instances annotate the same operation concurrently', async () => {
    const stores = [await openLocked(), await open()];
    await stores[0]?.createOperation({ name: 'rotate-1', spec });
    const add = async (store: EmbeddedStore, key: string): Promise<void> => {
      for (;;) {
        const seen = await store.readOperation('rotate-1');
        if (seen === undefined) throw new Error('gone');
        try {
          await store.updateOperation(seen, { annotations: { [key]: 'x' } });
          return;
        } catch (error) {
          if (!(error instanceof StaleOperationError)) throw error;
        }
      }
    };

    await Promise.all(
      stores.flatMap((store, index) => Array.from({ length: 10 }, (_, nth) => add(store, `${index}-${nth}`))),
    );

    expect(Object.keys((await stores[1]?.readOperation('rotate-1'))?.metadata.annotations ?? {}).length).toBe(20);
  });

  it('cause an error that points to the problem if an operation name is invalid or an operation file is damaged', async () => {
    const store = await open();
    await store.createOperation({ name: 'rotate-1', spec });
    writeFileSync(
      at('operations/rotate-1.yaml'),
      readFileSync(at('operations/rotate-1.yaml'), 'utf8').replace('Pending', 'Pending2'),
    );

    await expect(store.createOperation({ name: '../x', spec })).rejects.toThrow('"../x" is not a valid operation name');
    await expect(store.listOperations()).rejects.toThrow(
      /operations\/rotate-1\.yaml: is not a valid operation\. status\./,
    );
  });
});

describe('the audit trail', () => {
  it('keeps entries in order, and skips only a line that a crash truncated', async () => {
    const store = await open();
    await store.appendAudit(entry);
    writeFileSync(at('audit.jsonl'), `${readFileSync(at('audit.jsonl'), 'utf8')}{"time":"t","opera`);
    await store.appendAudit({ ...entry, phase: 'after', outcome: 'ok', machine: 'cp-1' });

    const { entries, torn } = await store.readAudit();

    expect(entries).toEqual([entry, { ...entry, phase: 'after', outcome: 'ok', machine: 'cp-1' }]);
    expect(torn).toBe(1);
  });

  it('names every node in the entry for a config apply to several nodes at once', async () => {
    const store = await open();
    const batch = { ...entry, effect: 'apply-configs', machines: ['w2', 'w3'] };

    await store.appendAudit(batch);

    expect((await store.readAudit()).entries).toEqual([batch]);
  });
});

describe('the Talos endpoints of a store', () => {
  it("are the endpoints and nodes in the current context of the store's talosconfig", async () => {
    const store = await open();
    await expect(store.endpoints()).rejects.toThrow('talosconfig: not found');
    writeFileSync(
      at('talosconfig'),
      'context: c1\ncontexts:\n  c1:\n    endpoints: [10.0.0.1, 10.0.0.2]\n    nodes: [10.0.0.2, 10.0.0.3]\n',
    );

    expect(await store.endpoints()).toEqual(['10.0.0.1', '10.0.0.2', '10.0.0.3']);
    expect(await store.readCredential('kubeconfig.new')).toBeUndefined();
    writeFileSync(at('kubeconfig.new'), 'x');
    expect(await store.readCredential('kubeconfig.new')).toBe('x');
  });

  it('are returned without the default Talos API port or IPv6 brackets', async () => {
    const store = await open();
    const endpoints =
      '["10.0.0.1:50000", "[fd00::1]:50000", "fd00::2", "[fd00::3]", "cp.example:50000", "lb.example:443"]';
    writeFileSync(at('talosconfig'), `context: c1\ncontexts:\n  c1:\n    endpoints: ${endpoints}\n`);

    expect(await store.endpoints()).toEqual([
      '10.0.0.1',
      'fd00::1',
      'fd00::2',
      'fd00::3',
      'cp.example',
      // A port other than 50000 is kept, because it identifies a load balancer or port forward in error messages.
      'lb.example:443',
    ]);
  });
});

describe('the directory of a store', () => {
  const mode = (name: string) => statSync(at(name)).mode & 0o777;

  it("keeps the permissions of the user's files when opened, with a warning if other users can read secrets.yaml", async () => {
    chmodSync(directory, 0o755);
    chmodSync(at('secrets.yaml'), 0o644);
    mkdirSync(at('operations'), { mode: 0o755 });
    writeFileSync(at('notes.txt'), 'mine', { mode: 0o644 });

    const { repairs } = await open();

    expect(repairs).toEqual([
      `other users can read the private keys in ${at('secrets.yaml')}. To fix it, run: chmod 600 ${at('secrets.yaml')}`,
    ]);
    expect([mode('.'), mode('operations'), mode('secrets.yaml'), mode('notes.txt')]).toEqual([
      0o755, 0o755, 0o644, 0o644,
    ]);
  });

  it('fails to open, with no file permissions changed, if it holds no bundle', async () => {
    rmSync(at('secrets.yaml'));
    chmodSync(directory, 0o755);
    mkdirSync(at('lock'), { mode: 0o755 });
    writeFileSync(at('kubeconfig'), 'mine', { mode: 0o644 });

    await expect(open()).rejects.toThrow(`${at('secrets.yaml')}: no secrets bundle found. `);

    expect([mode('.'), mode('lock'), mode('kubeconfig')]).toEqual([0o755, 0o755, 0o644]);
  });

  it("opens without touching unrelated files and symlinks whose names resemble Ichor's file names", async () => {
    for (const name of ['archive.tar', 'secrets.md', 'audit-2025.log']) {
      writeFileSync(at(name), 'mine', { mode: 0o644 });
    }
    symlinkSync('/etc/hostname', at('kubeconfig-prod'));

    const { repairs } = await open();

    expect(repairs).toEqual([]);
    expect([mode('archive.tar'), mode('secrets.md'), mode('audit-2025.log')]).toEqual([0o644, 0o644, 0o644]);
  });

  it.each(['talosconfig.new', 'kubeconfig.old', 'rotation.yaml', 'secrets.previous-0123456789ab.yaml', 'audit.jsonl'])(
    "has the permissions of Ichor's own files tightened to 0600 when opened (%s)",
    async (name) => {
      writeFileSync(at(name), '', { mode: 0o644 });

      await open();

      expect(mode(name)).toBe(0o600);
    },
  );

  it('gets owner-only permissions on every file that Ichor writes there', async () => {
    const store = await openLocked();
    const { bundle } = await store.readBundle();
    await store.createOperation({ name: 'rotate-1', spec });
    await store.appendAudit(entry);
    await store.writeDocument('notes.yaml', 'a: 1');
    await store.writeRecord(createRotationRecord(bundle, { etcd: await aNewCa('etcd') }));

    const files = readdirSync(directory, { recursive: true, withFileTypes: true });

    for (const file of files) {
      expect([file.name, statSync(join(file.parentPath, file.name)).mode & 0o077]).toEqual([file.name, 0]);
    }
    expect(files.length).toBeGreaterThan(7);
  });

  it('is refused if it belongs to another user or is missing, or if the bundle is a symlink', async () => {
    await expect(open({ uid: 4242 })).rejects.toThrow(
      /: belongs to user \d+, but Ichor runs as user 4242\. Run it as that user, or change the owner/,
    );
    await expect(openEmbeddedStore({ directory: at('none') })).rejects.toThrow(
      'none: no such directory. Create it with ichor cluster import',
    );
    await expect(openEmbeddedStore({ directory: at('secrets.yaml/x') })).rejects.toThrow(
      'secrets.yaml/x: no such directory. Create it with ichor cluster import',
    );
    await expect(openEmbeddedStore({ directory: at('x'.repeat(300)) })).rejects.toThrow(
      'could not access it: the file system returned ENAMETOOLONG. Nothing was changed',
    );
    rmSync(at('secrets.yaml'));
    symlinkSync('/etc/hostname', at('secrets.yaml'));
    await expect(open()).rejects.toThrow(
      'secrets.yaml: is a symbolic link or a special file; put the file itself here',
    );
  });

  it("is cleared of a killed Ichor process's temporary files when locked, but keeps the user's temporary files", async () => {
    writeFileSync(at('.secrets.yaml.0123456789abcdef.tmp'), 'half', { mode: 0o600 });
    writeFileSync(at('.mine.tmp'), 'mine', { mode: 0o600 });

    await openLocked();

    expect(readdirSync(directory).sort()).toEqual(['.gitignore', '.mine.tmp', 'documents', 'lock', 'secrets.yaml']);
  });
});
