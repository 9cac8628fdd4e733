import { childrenOf, type DerValue, readDer } from './der.ts';

/** Whether a DER value has a form that Go's `encoding/asn1` and `cryptobyte` read. */
export type Shape = (value: DerValue) => boolean;

/** Whether `bytes` are exactly one value of this shape. */
export function hasShape(bytes: Uint8Array, shape: Shape): boolean {
  try {
    const [value, more] = readDer(bytes);
    return value !== undefined && more === undefined && shape(value);
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
}

export const anything: Shape = () => true;

/** A value with this tag, whose content passes `test`. */
export function tagged(tag: number, test: (content: Uint8Array) => boolean = () => true): Shape {
  return (value) => value.tag === tag && test(value.content);
}

export function either(...shapes: readonly Shape[]): Shape {
  return (value) => shapes.some((shape) => shape(value));
}

/** A constructed value with these fields in order and no others. A field in brackets is optional. */
export function fields(tag: number, ...shapes: readonly (Shape | readonly [Shape])[]): Shape {
  return (value) => {
    if (value.tag !== tag) return false;
    const rest = [...childrenOf(value)];
    for (const shape of shapes) {
      const isOptional = typeof shape !== 'function';
      if (rest[0] !== undefined && (isOptional ? shape[0] : shape)(rest[0])) rest.shift();
      else if (!isOptional) return false;
    }
    return rest.length === 0;
  };
}

export function sequence(...shapes: readonly (Shape | readonly [Shape])[]): Shape {
  return fields(0x30, ...shapes);
}

/** A constructed value whose items all have one shape. */
export function listOf(shape: Shape, tag = 0x30): Shape {
  return (value) => value.tag === tag && childrenOf(value).every(shape);
}

export const boolean: Shape = tagged(0x01, ([octet, more]) => (octet === 0 || octet === 0xff) && more === undefined);

/** An INTEGER that is not negative, in its shortest form. */
export const natural: Shape = tagged(0x02, isNatural);

/** A natural number below 2^31. */
export function count(tag = 0x02): Shape {
  return tagged(tag, (content) => isNatural(content) && content.length <= 4);
}

function isNatural([first = 0x80, second = 0x80]: Uint8Array): boolean {
  return first < 0x80 && (first > 0 || second >= 0x80);
}

/** A BIT STRING whose unused bits are zero. */
export const bits: Shape = tagged(0x03, (content) => {
  const [unused = 8] = content;
  return unused < 8 && (content.length === 1 ? unused === 0 : (content.at(-1) ?? 0) % 2 ** unused === 0);
});

/** An OBJECT IDENTIFIER whose numbers may have any size. Go takes such a one only for a policy. */
export const largeOid: Shape = oidBelow(Number.POSITIVE_INFINITY);

export const oid: Shape = oidBelow(2 ** 31);

function oidBelow(limit: number): Shape {
  return tagged(0x06, (content) => {
    let arc = 0;
    for (const octet of content) {
      if (arc === 0 && octet === 0x80) return false;
      arc = arc * 128 + (octet & 0x7f);
      if (arc >= limit) return false;
      if (octet < 0x80) arc = 0;
    }
    return (content.at(-1) ?? 0x80) < 0x80;
  });
}

/** A string with this tag whose octets, one character each, match `pattern`. */
export function textOf(tag: number, pattern: RegExp): Shape {
  return tagged(tag, (content) => pattern.test(Buffer.from(content).toString('latin1')));
}
