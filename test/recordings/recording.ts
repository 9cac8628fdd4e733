import { z } from 'zod';
import { CA_STAGES, CA_TARGETS, RestartPolicy } from '../../api/v1alpha1/index.ts';

/** The CAs in each part of a node's PKI, such as `apid serves`: `old`, `new`, `old new`, or `-` for none. */
const Facts = z.record(z.string(), z.string());

/** One action that Ichor took, such as a config apply or a reboot, and what it changed on the node. */
const Step = z.strictObject({
  /** When this step started, in seconds since the rotation's first step. */
  at: z.number(),
  stage: z.enum(CA_STAGES),
  effect: z.string(),
  machine: z.string().optional(),
  /** The outcome of the last attempt. It is `unknown` if the reply was lost. */
  outcome: z.enum(['ok', 'refused', 'unknown']),
  /** The number of consecutive attempts. It is absent if there was only one. */
  tries: z.int().optional(),
  /** Whether Ichor stopped kube-apiserver just before this step. */
  stopsFirst: z.literal(true).optional(),
  /**
   * The resources that were updated and the static pods and services that restarted, until the node's next config
   * change or reboot. A reboot is recorded as just `boot`, because it restarts everything.
   */
  moved: z.array(z.string()).optional(),
  /** The node's PKI values that changed between this step and the node's next config change or reboot. */
  became: Facts.optional(),
});

const End = z.strictObject({
  stage: z.enum(CA_STAGES),
  /** For each target, whether the bundle holds the `old` or the `new` CA. */
  bundle: z.record(z.string(), z.string()),
  machines: z.record(
    z.string(),
    z.strictObject({
      /** The number of times that the node booted during the rotation. */
      boots: z.int(),
      ready: z.boolean(),
      cordoned: z.boolean(),
      /** `replaced` means that the config is byte for byte the previous one, except for the new secrets. */
      configuration: z.enum(['replaced', 'other']),
      facts: Facts,
    }),
  ),
  kubernetes: z.strictObject({
    /** The CAs in `kube-root-ca.crt`, across all namespaces. */
    rootCa: z.string(),
    /** The client CAs in `extension-apiserver-authentication`. */
    clientCas: z.string(),
    requestHeaderCas: z.string(),
  }),
});

/** The schema of a {@link Recording}. */
const Recording_ = z.strictObject({
  /** Where the recording was made, for human readers. */
  provenance: z.strictObject({ cluster: z.enum(['real', 'lab', 'simulated']), date: z.iso.date() }),
  talosVersion: z.string(),
  /** Whether the Kubernetes secrets are in the typed documents of Talos 1.14 or in the legacy fields. */
  shape: z.enum(['legacy', 'typed']),
  machines: z.array(z.strictObject({ name: z.string(), role: z.enum(['controlplane', 'worker']) })),
  options: z.strictObject({
    targets: z.array(z.enum(CA_TARGETS)),
    restartWorkloads: RestartPolicy,
    /**
     * Whether the root CA bundle was published. Recordings from before that feature omit this and replay with `Skip`.
     */
    rootCaBundle: z.enum(['Publish', 'Skip']).optional(),
    previousBundle: z.enum(['Archive', 'Remove']),
  }),
  /** The PKI values that the recorder could not read, each with the reason. They appear as `?` and are not compared. */
  lacks: z.record(z.string(), z.string()).optional(),
  /** Each node's PKI before Ichor changed it. Absent if the recording was made only from an audit trail. */
  before: z.record(z.string(), Facts).optional(),
  /** What changed on each node before Ichor first acted on it. It is empty unless something else changed the node. */
  beforehand: z.record(z.string(), z.array(z.string())).optional(),
  steps: z.array(Step),
  end: End.optional(),
});

/**
 * A recording of one rotation: Ichor's actions in order, what each changed, and the final state. It refers to CAs only
 * as `old` and `new`, and holds no certificates, fingerprints or keys.
 */
export type Recording = z.infer<typeof Recording_>;

/** One action that Ichor took, such as a config apply or a reboot, and what it changed on the node. */
export type RecordedStep = z.infer<typeof Step>;

/** The state of the cluster at the end of a recorded rotation. */
export type RecordedEnd = z.infer<typeof End>;

/** A recording that includes observations of the nodes. */
export type WatchedRecording = Recording & {
  readonly [Part in 'before' | 'beforehand' | 'end']: NonNullable<Recording[Part]>;
};

/** The CAs in each part of a node's PKI. For example, `apid accepted` may be `old new`. */
export type Facts = Readonly<z.infer<typeof Facts>>;

/** Parses a recording. If it is invalid, the error names the file and the field. */
export function parseRecording(text: string, where: string): Recording {
  const read = Recording_.safeParse(JSON.parse(text));
  if (read.success) return read.data;
  throw new Error(`${where} is no recording of a rotation: ${z.prettifyError(read.error)}`);
}

/** Serializes a recording as the formatter would: every value that fits on one line is written on one line. */
export function writeRecording(recording: Recording): string {
  return `${layOut(Recording_.parse(recording), '', 0)}\n`;
}

const LINE_WIDTH = 120;

/** Formats one value. `taken` is the number of columns that other text uses on the same line. */
function layOut(value: unknown, indent: string, taken: number): string {
  const flat = JSON.stringify(value);
  if (typeof value !== 'object' || value === null) return flat;
  const isList = Array.isArray(value);
  const entries = Object.entries(value).map(
    ([name, each]) => [isList ? '' : `${JSON.stringify(name)}: `, each] as const,
  );
  if (entries.length === 0) return flat;
  const [open, close] = isList ? ['[', ']'] : ['{ ', ' }'];
  const line = `${open}${entries.map(([name, each]) => name + layOut(each, '', Number.NEGATIVE_INFINITY)).join(', ')}${close}`;
  if (indent.length + taken + line.length <= LINE_WIDTH) return line;
  const inner = `${indent}  `;
  const lines = entries.map(([name, each]) => `${inner}${name}${layOut(each, inner, name.length + 1)}`);
  return `${open.trim()}\n${lines.join(',\n')}\n${indent}${close.trim()}`;
}
