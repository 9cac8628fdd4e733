import type { Certificate } from '../../../pkg/pki/index.ts';

/**
 * The roles that may call each Talos API method, from Talos's `internal/app/machined/pkg/system/services/machined.go`.
 * Methods that are not listed need os:admin.
 */

const ADMIN = 'os:admin';
const OPERATOR = 'os:operator';
const READER = 'os:reader';
const BACKUP = 'os:etcd:backup';
/** The role of a proxying apid, which may forward the roles of its caller. */
export const IMPERSONATOR = 'os:impersonator';

const MACHINE = '/machine.MachineService/';
const STATE = '/cosi.resource.State/';

const RULES: readonly { readonly roles: readonly string[]; readonly methods: readonly string[] }[] = [
  {
    roles: [ADMIN, OPERATOR, READER],
    methods: [
      ...[
        ...['CPUInfo', 'Containers', 'DiskStats', 'DiskUsage', 'Dmesg', 'Events', 'Hostname', 'List', 'LoadAvg'],
        ...['Logs', 'LogsContainers', 'Memory', 'Mounts', 'Netstat', 'NetworkDeviceStats', 'Processes'],
        ...['ServiceList', 'Stats', 'SystemStat', 'Version'],
      ].map((name) => MACHINE + name),
      ...['Get', 'List', 'Watch'].map((name) => STATE + name),
      ...['/cluster.ClusterService/HealthCheck', '/time.TimeService/Time', '/time.TimeService/TimeCheck'],
    ],
  },
  {
    roles: [ADMIN, OPERATOR, READER, BACKUP],
    methods: ['EtcdAlarmList', 'EtcdMemberList', 'EtcdStatus'].map((name) => MACHINE + name),
  },
  { roles: [ADMIN, OPERATOR, BACKUP], methods: [`${MACHINE}EtcdSnapshot`] },
  {
    roles: [ADMIN, OPERATOR],
    methods: [
      ...['EtcdAlarmDisarm', 'EtcdDefragment', 'Reboot', 'Restart', 'ServiceRestart', 'ServiceStart', 'ServiceStop'],
    ].map((name) => MACHINE + name),
  },
];

/** Whether one of the roles is enough for a method. */
export function mayCall(roles: readonly string[], path: string): boolean {
  const allowed = RULES.find(({ methods }) => methods.includes(path))?.roles ?? [ADMIN];
  return roles.some((role) => allowed.includes(role));
}

/** Whether one of the roles may see resources that hold keys. */
export function maySeeSecrets(roles: readonly string[]): boolean {
  return roles.includes(ADMIN);
}

/** Whether one of the roles may see any resource. */
export function maySee(roles: readonly string[]): boolean {
  return roles.some((role) => [ADMIN, OPERATOR, READER].includes(role));
}

/**
 * The roles in a client certificate, which are the organizations in its subject. Go writes several organizations as one
 * attribute set (`O=a + O=b`).
 */
export function rolesOf(certificate: Certificate): readonly string[] {
  return certificate.subject
    .split(/,\s*|\s+\+\s+/)
    .filter((part) => part.startsWith('O='))
    .map((part) => part.slice(2).trim())
    .filter((role) => role !== '');
}
