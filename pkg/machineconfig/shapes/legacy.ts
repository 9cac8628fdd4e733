import { MachineConfigError } from '../error.ts';
import { fromBase64 } from '../material.ts';
import { placeAt } from '../yaml/source.ts';
import type { Shape } from './shape.ts';

/** The v1alpha1 document stores PEM as base64, and each accepted CA as `- crt: …`. */
export const legacyShape: Shape = {
  name: 'legacy',
  certificateKey: 'crt',
  read: fromBase64,
  write: (pem) => Buffer.from(pem).toString('base64'),
  item: (pem) => ({ crt: Buffer.from(pem).toString('base64') }),
  itemField(access, item, path) {
    const map = access.fields.asMap(item, path);
    const scalar = access.fields.scalar(map, 'crt', `${path}.crt`);
    if (scalar !== undefined) return { scalar, path: `${path}.crt` };
    const place = placeAt(access.config, item?.range[0] ?? 0, path);
    throw new MachineConfigError('missing-value', 'an accepted CA without crt', place);
  },
};
