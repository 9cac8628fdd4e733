import type { Command } from '../command.ts';
import { clusterAccess } from './cluster-access.ts';
import { clusterBundleExport } from './cluster-bundle-export.ts';
import { clusterClients } from './cluster-clients.ts';
import { clusterCredentials } from './cluster-credentials.ts';
import { clusterImport } from './cluster-import.ts';
import { clusterRegister } from './cluster-register.ts';
import { clusterRotate } from './cluster-rotate.ts';
import { clusterRotateCa } from './cluster-rotate-ca.ts';
import { clusterRotateKey } from './cluster-rotate-key.ts';
import { clusterStatus } from './cluster-status.ts';
import { clusterVerify } from './cluster-verify.ts';
import { completion } from './completion.ts';
import { configApply } from './config-apply.ts';
import { controller } from './controller.ts';
import { BACKUP_COMMANDS } from './etcd-backup.ts';
import { etcdReencrypt } from './etcd-reencrypt.ts';
import { exitCodes } from './exit-codes.ts';
import { LAB_COMMANDS } from './lab/commands.ts';
import { operationContinue } from './operation-continue.ts';
import { operationDelete } from './operation-delete.ts';
import { operationExplain } from './operation-explain.ts';
import { operationGet } from './operation-get.ts';
import { operationJoinConfig } from './operation-join-config.ts';
import { operationList } from './operation-list.ts';
import { operationPause } from './operation-pause.ts';
import { operationReport } from './operation-report.ts';
import { operationRetireNode } from './operation-retire-node.ts';
import { POLICY_COMMANDS } from './policy.ts';
import { ui } from './ui.ts';
import { version } from './version.ts';

/** The nouns that group commands. */
export const NOUNS: readonly { readonly noun: string; readonly summary: string }[] = [
  { noun: 'cluster', summary: 'inspect a cluster and rotate its secrets' },
  { noun: 'config', summary: 'bring machine configs back to the bundle' },
  { noun: 'operation', summary: 'inspect, pause, resume or abort an operation' },
  { noun: 'etcd', summary: 'back up and repair etcd' },
  { noun: 'etcd backup', summary: 'take, list and decrypt encrypted etcd snapshots' },
  { noun: 'policy', summary: 'inspect rotation policies and approve their revisions' },
  { noun: 'seed', summary: 'copy seed bundles between the sides of an Active/Standby pair' },
  { noun: 'lab', summary: 'run a simulated cluster to rehearse on' },
];

/** Every command, in the order of the help. A new command is one file and one line here. */
export const COMMANDS: readonly Command[] = [
  clusterRotate,
  clusterRotateCa,
  clusterRotateKey,
  clusterStatus,
  clusterClients,
  clusterAccess,
  clusterCredentials,
  clusterImport,
  clusterRegister,
  clusterBundleExport,
  clusterVerify,
  configApply,
  operationList,
  operationGet,
  operationExplain,
  operationReport,
  operationPause,
  operationContinue,
  operationDelete,
  operationRetireNode,
  operationJoinConfig,
  ...BACKUP_COMMANDS,
  etcdReencrypt,
  ...POLICY_COMMANDS,
  controller,
  ...LAB_COMMANDS,
  ui,
  version,
  completion,
  exitCodes,
];
