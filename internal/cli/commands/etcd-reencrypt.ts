import { ACCESS_OPTIONS, BUNDLE_OPTIONS, type Command, OUTPUT_OPTION, TARGET_OPTIONS } from '../command.ts';

/** `ichor etcd reencrypt` */
export const etcdReencrypt: Command = {
  path: ['etcd', 'reencrypt'],
  summary: 'repair objects that were written under a retired key',
  details: `The API servers can neither read nor delete such objects. Ichor decrypts each one with the retired
key and stores it in etcd under the current key. This needs a direct route to port 2379.`,
  argument: { name: '[NAME]', summary: 'name of the cluster' },
  options: [
    { flags: '--dry-run', summary: 'list the objects, and change nothing' },
    ...ACCESS_OPTIONS,
    ...TARGET_OPTIONS,
    ...BUNDLE_OPTIONS,
    OUTPUT_OPTION,
  ],
  run: async (invocation) => (await import('../keys/reencrypt.ts')).reencrypt(invocation),
};
