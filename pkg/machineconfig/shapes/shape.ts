import type { ParsedNode } from 'yaml';
import type { Access } from '../access.ts';
import type { ScalarField } from '../material.ts';
import type { Value } from '../yaml/emit.ts';

/**
 * How a document encodes PEM. The v1alpha1 document uses base64 and wraps list items in a mapping. The typed documents
 * of Talos 1.14 use plain PEM (siderolabs/crypto x509 and talos `config/types/meta`, `config/types/k8s`).
 */
export interface Shape {
  readonly name: 'legacy' | 'typed';
  /** The field of an issuing CA that holds its certificate. */
  readonly certificateKey: 'crt' | 'cert';
  /** Decodes a field to PEM. */
  read(access: Access, field: ScalarField): string;
  /** Encodes PEM as the value of a field. */
  write(pem: string): string;
  /** An item of a list of accepted certificates. */
  item(pem: string): Value;
  /** Finds the YAML scalar that holds the certificate in an item of an `acceptedCAs` list. */
  itemField(access: Access, item: ParsedNode | null, path: string): ScalarField;
}
