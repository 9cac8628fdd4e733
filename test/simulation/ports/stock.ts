import {
  type ConfigReader,
  createConfigReader,
  digestOf,
  type EngineOptions,
  type Readers,
} from '../../../internal/engine/index.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import {
  type BundleDocument,
  parseRotationRecord,
  type RotationRecord,
  type SecretsBundle,
} from '../../../pkg/bundle/index.ts';
import { fromKubeconfig, type KubeClientOptions } from '../../../pkg/kube/index.ts';
import { type Change, readApiServerPort, renderStage } from '../../../pkg/machineconfig/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';

/** Caches that all simulated clusters with the same pre-generated CAs share, because they use the same configs. */
export interface Stock {
  readonly configs: ConfigReader;
  readonly render: NonNullable<EngineOptions['render']>;
  readonly readers: Readers;
  readonly texts: Texts;
  readonly documents: Documents;
}

/** Cached functions that parse a rotation record and replace secrets in a bundle, so each input is processed once. */
export interface Documents {
  record(text: string, bundle: SecretsBundle): RotationRecord;
  replaced(document: BundleDocument, replacements: Replacements): BundleDocument;
}

type Replacements = Parameters<BundleDocument['replace']>[0];

/** Caches of the encodings in which a node returns its config, so that each config is encoded only once. */
export interface Texts {
  secret(config: string): Secret<'machine-config'>;
  bytes(config: string): Buffer;
  digest(config: string): string;
}

const stocks = new WeakMap<Mint, Stock>();

/** Returns the shared caches for a set of pre-generated CAs. */
export function stockOf(mint: Mint): Stock {
  const kept = stocks.get(mint);
  if (kept !== undefined) return kept;
  const texts = createTexts();
  const configs = createConfigReader(KEPT, texts.digest);
  const stock: Stock = {
    configs,
    render: createRenderer(),
    readers: createReaders(),
    texts,
    documents: createDocuments(),
  };
  stocks.set(mint, stock);
  return stock;
}

/** The cache of rendered configs is cleared when it reaches this size. */
const KEPT = 4_000;

/** Wraps the product's renderer in a cache. */
function createRenderer(): Stock['render'] {
  const rendered = new Map<string, Map<string, string>>();
  return (config, changes, stage, options) => {
    const pairs = changes.map((change) => (isOfCa(change) ? printsOf(change) : undefined));
    if (pairs.includes(undefined)) return renderStage(config, changes, stage, options);
    if (rendered.size >= KEPT) rendered.clear();
    const known = rendered.get(config) ?? new Map<string, string>();
    const key = JSON.stringify([pairs, stage, options.talosVersion]);
    const text = known.get(key) ?? renderStage(config, changes, stage, options);
    rendered.set(config, known.set(key, text));
    return text;
  };
}

/** Wraps the product's parsers in a cache. */
function createReaders(): Readers {
  const read = new Map<string, Map<string, Promise<KubeClientOptions>>>();
  const ports = new Map<string, number>();
  return {
    kubeconfig(text, options = {}) {
      const known = read.get(text) ?? new Map<string, Promise<KubeClientOptions>>();
      const key = JSON.stringify(options);
      const reading = known.get(key) ?? fromKubeconfig(text, options);
      if (read.size >= KEPT) read.clear();
      read.set(text, known.set(key, reading));
      return reading;
    },
    apiServerPort(config, where) {
      const port = ports.get(config) ?? readApiServerPort(config, where);
      if (ports.size >= KEPT) ports.clear();
      ports.set(config, port);
      return port;
    },
  };
}

function createTexts(): Texts {
  const known = new Map<
    string,
    { readonly secret: Secret<'machine-config'>; readonly bytes: Buffer; digest: string }
  >();
  function formsOf(config: string) {
    const kept = known.get(config);
    if (kept !== undefined) return kept;
    const forms = { secret: Secret.of('machine-config', config), bytes: bytesOf(config), digest: digestOf(config) };
    if (known.size >= KEPT) known.clear();
    known.set(config, forms);
    return forms;
  }
  return {
    secret: (config) => formsOf(config).secret,
    bytes: (config) => formsOf(config).bytes,
    digest: (config) => formsOf(config).digest,
  };
}

/** Encodes a config as bytes that keep their source text, so that a reader need not decode them. */
function bytesOf(config: string): Buffer {
  const bytes = Buffer.from(config);
  const decode = bytes.toString.bind(bytes);
  bytes.toString = (encoding, start, end) =>
    encoding === 'utf8' && start === undefined ? config : decode(encoding, start, end);
  return bytes;
}

function createDocuments(): Documents {
  const records = new WeakMap<SecretsBundle, Map<string, RotationRecord>>();
  const documents = new WeakMap<BundleDocument, Map<string, BundleDocument>>();
  return {
    record(text, bundle) {
      const known = records.get(bundle) ?? new Map<string, RotationRecord>();
      const record = known.get(text) ?? parseRotationRecord(text, 'rotation.yaml', bundle);
      records.set(bundle, known.set(text, record));
      return record;
    },
    replaced(document, replacements) {
      const known = documents.get(document) ?? new Map<string, BundleDocument>();
      const prints = Object.values(replacements).map((next) =>
        'certificate' in next ? next.certificate.fingerprint : undefined,
      );
      if (prints.includes(undefined)) return document.replace(replacements);
      const key = prints.join();
      const next = known.get(key) ?? document.replace(replacements);
      documents.set(document, known.set(key, next));
      return next;
    },
  };
}

function isOfCa(change: Change): change is Extract<Change, { old: { certificate: unknown } }> {
  return 'certificate' in change.old;
}

function printsOf(change: Extract<Change, { old: { certificate: unknown } }>): readonly string[] {
  return [change.target, change.old.certificate.fingerprint, change.new.certificate.fingerprint];
}
