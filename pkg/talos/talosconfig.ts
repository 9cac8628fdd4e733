import { isScalar, stringify } from 'yaml';
import {
  type Certificate,
  type CertificateAndKey,
  certificatesInUse,
  chainOf,
  checkChainOrder,
  clientKeyInUse,
  PkiError,
  writeCertificates,
} from '../pki/index.ts';
import { fieldAt, isMapping, mapYamlError, parseOneDocument, plainValue, refuseEncrypted } from '../yaml/index.ts';

/** One context of a talosconfig. */
export interface TalosContext {
  readonly endpoints: readonly string[];
  readonly nodes: readonly string[];
  /** The trusted CAs: several during a rotation, and none if the context has no `ca`. */
  readonly trust: readonly Certificate[];
  /** The client certificate and key. `undefined` for contexts that authenticate in another way. */
  readonly credentials: CertificateAndKey | undefined;
  /** Whatever else the context holds (`auth`, `cluster`, `proxy-url`, …), kept as it is. */
  readonly rest: Readonly<Record<string, unknown>>;
  /** Why its `ca`, `crt` or `key` cannot be read. They then stay in `rest`, and the other contexts still work. */
  readonly unreadable?: PkiError;
}

/** The file that talosctl uses: named contexts, one of them selected. */
export interface Talosconfig {
  /** The name of the selected context. Empty when none is selected. */
  readonly context: string;
  readonly contexts: Readonly<Record<string, TalosContext>>;
}

/** An unusable talosconfig. The message names the file, the context and the problem, and never quotes the content. */
export class TalosconfigError extends Error {
  /** `outdated` means that the cluster has moved on to another Talos CA. */
  readonly kind: 'missing' | 'outdated' | 'other';

  constructor(where: string, detail: string, kind: TalosconfigError['kind'] = 'other') {
    super(`talosconfig ${where}: ${detail}`);
    this.name = 'TalosconfigError';
    this.kind = kind;
  }
}

/** The files that are mistaken for a talosconfig, each with a field that only it has. */
const OTHER_FILES = [
  ['clusters', 'a kubeconfig'],
  ['trustdinfo', 'a secrets bundle'],
  ['machine', 'a machine config'],
] as const;

/**
 * Reads a talosconfig (pkg/machinery/client/config).
 *
 * @param where path of the file, for messages
 * @throws {TalosconfigError}
 */
export function parseTalosconfig(text: string, where: string): Talosconfig {
  const refuse = ({ message }: Error): Error => new TalosconfigError(where, message);
  mapYamlError(() => refuseEncrypted(text), refuse);
  const document = mapYamlError(() => parseOneDocument(text), refuse);
  const raw = mapYamlError(() => plainValue(document), refuse);
  if (!isMapping(raw))
    throw new TalosconfigError(where, `is ${raw ? 'not a YAML mapping' : 'empty'}; expected "context" and "contexts"`);
  const other = isMapping(raw.contexts) ? undefined : OTHER_FILES.find(([field]) => field in raw)?.[1];
  if (other !== undefined)
    throw new TalosconfigError(where, `is ${other}; expected the file that talosctl uses, such as ~/.talos/config`);
  // Read the context name from the source text, as talosctl does, so that 2024 or 1.10 does not become a number.
  const selected = document?.get('context', true);
  const contexts = isMapping(raw.contexts) ? raw.contexts : {};
  const config = {
    context: String((isScalar(selected) && selected.value !== null ? selected.source : raw.context) ?? ''),
    contexts: Object.fromEntries(
      Object.entries(contexts).map(([name, context]) => [name, readContext(context, where, name)]),
    ),
  };
  const unreadable = config.contexts[config.context]?.unreadable;
  if (unreadable !== undefined) throw unreadable;
  return config;
}

function readContext(raw: unknown, where: string, name: string): TalosContext {
  if (!isMapping(raw)) throw new TalosconfigError(where, `context "${name}" is not a mapping`);
  const { endpoints, target, nodes, ...fields } = raw;
  const { ca, crt, key, ...rest } = fields;
  const label = (field: string) => `${where} context "${name}" ${field}`;
  // `target` is the deprecated form, which talosctl still reads.
  const addresses = {
    endpoints: [...textList(endpoints), ...textList([target]).filter((each) => each !== '')],
    nodes: textList(nodes),
  };
  try {
    const trust = typeof ca === 'string' && ca !== '' ? certificatesInUse(decodePem(ca), label('ca')) : [];
    if (typeof crt !== 'string' || typeof key !== 'string' || crt === '' || key === '')
      return { ...addresses, trust, credentials: undefined, rest };
    const [certificate, ...intermediates] = certificatesInUse(decodePem(crt), label('crt'));
    const credentials = certificate && {
      certificate,
      key: clientKeyInUse(decodePem(key), label('key')),
      ...(intermediates.length > 0 && { intermediates }),
    };
    if (credentials) checkChainOrder(chainOf(credentials), credentials.key, label('crt'));
    return { ...addresses, trust, credentials, rest };
  } catch (unreadable) {
    if (!(unreadable instanceof PkiError)) throw unreadable;
    return { ...addresses, trust: [], credentials: undefined, rest: fields, unreadable };
  }
}

/** Serializes a talosconfig as talosctl does. The text holds private keys, so save it with `writeTalosconfigFile`. */
export function writeTalosconfig(config: Talosconfig): string {
  const contexts = Object.entries(config.contexts).map(([name, context]) => [name, writeContext(context)]);
  return stringify({ context: config.context, contexts: Object.fromEntries(contexts) }, { lineWidth: 0, indent: 4 });
}

function writeContext(context: TalosContext): Record<string, unknown> {
  const { credentials } = context;
  return {
    endpoints: [...context.endpoints],
    ...(context.nodes.length > 0 && { nodes: [...context.nodes] }),
    ...(context.trust.length > 0 && { ca: encodePem(writeCertificates(context.trust)) }),
    ...(credentials !== undefined && {
      crt: encodePem(writeCertificates(chainOf(credentials))),
      key: encodePem(credentials.key.expose()),
    }),
    ...context.rest,
  };
}

/**
 * Returns the named context, by default the current one, and checks that it has a CA and a client certificate.
 *
 * @throws {TalosconfigError} naming the contexts that exist, or the missing field
 */
export function selectContext(
  config: Talosconfig,
  where: string,
  name: string = config.context,
): TalosContext & { readonly name: string; readonly credentials: CertificateAndKey } {
  const context = config.contexts[name];
  if (context === undefined) {
    const known = Object.keys(config.contexts).join(', ');
    throw new TalosconfigError(where, `has no context "${name}"; it has ${known === '' ? 'none' : known}`);
  }
  refuseOmniContext(context, where, name);
  if (context.unreadable !== undefined) throw context.unreadable;
  const { credentials, trust } = context;
  if (trust.length === 0) throw new TalosconfigError(where, `context "${name}" has no "ca"`);
  if (credentials === undefined) {
    throw new TalosconfigError(where, `context "${name}" has no client certificate ("crt" and "key")`);
  }
  return { ...context, name, credentials };
}

/**
 * Refuses a context that connects through Omni, which keeps its own copy of the secrets and would undo a rotation.
 *
 * @throws {TalosconfigError}
 */
export function refuseOmniContext(context: TalosContext, where: string, name: string): void {
  if (fieldAt(context.rest, 'auth', 'siderov1') === undefined) return;
  throw new TalosconfigError(
    where,
    `context "${name}" connects through Omni, which manages this cluster's secrets. Rotate its CAs in Omni`,
  );
}

function textList(value: unknown): string[] {
  return Array.isArray(value) ? value.filter((item) => typeof item === 'string') : [];
}

function decodePem(base64: string): string {
  return Buffer.from(base64, 'base64').toString('utf8');
}

function encodePem(pem: string): string {
  return Buffer.from(pem, 'utf8').toString('base64');
}
