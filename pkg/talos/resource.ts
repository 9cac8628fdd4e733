/** The metadata of a COSI resource. Times are in ms since the epoch. */
export interface ResourceMetadata {
  readonly namespace: string;
  readonly type: string;
  readonly id: string;
  /** An in-memory counter that restarts on every boot. Never compare it across boots. */
  readonly version: bigint;
  readonly phase: 'running' | 'tearingDown';
  readonly owner: string;
  readonly created: number;
  readonly updated: number;
  readonly finalizers: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/** A COSI resource of one node, with its spec decoded. Never holds key material. */
export interface Resource<Spec> {
  readonly metadata: ResourceMetadata;
  readonly spec: Spec;
}

/** A resource type: where to find it and how to decode its spec. The types are defined in `resources/`. */
export interface ResourceKind<Spec> {
  /** Full type, for example `OSRootSecrets.secrets.talos.dev`. */
  readonly type: string;
  readonly namespace: string;
  /** The ID of a singleton resource. Absent for types with many instances. */
  readonly id?: string;
  /** Reads the protobuf form of the spec; throws an Error that says what is wrong. */
  readonly decode: (spec: Uint8Array) => Spec;
}

/** One event of a watch. `bootstrapped` is sent once, after the resources that already existed. */
export type ResourceEvent<Spec> =
  | { readonly type: 'created' | 'updated'; readonly resource: Resource<Spec> }
  | { readonly type: 'destroyed'; readonly id: string }
  | { readonly type: 'bootstrapped' };
