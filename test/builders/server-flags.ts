import { type ServerFlags, serverFlagsOf } from '../../internal/rotation/keys/server-flags.ts';

/** The flags of a control plane without `extraArgs`. */
export const DEFAULT_FLAGS: ServerFlags = serverFlagsOf({ apiServer: new Map(), etcd: new Map() });
