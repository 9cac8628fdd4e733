import { parseAllDocuments } from 'yaml';
import type { Certificate } from '../../pkg/pki/index.ts';

const RBAC = 'rbac.authorization.k8s.io';

/** Objects that give access to a cluster, by the path to which each is posted. */
export const PLANTED = {
  '/api/v1/namespaces/kube-system/secrets': {
    ...{ apiVersion: 'v1', kind: 'Secret', type: 'bootstrap.kubernetes.io/token' },
    metadata: { name: 'bootstrap-token-plant1' },
    stringData: { 'token-id': 'plant1', 'token-secret': '0123456789abcdef', 'usage-bootstrap-authentication': 'true' },
  },
  '/api/v1/namespaces/default/secrets': {
    ...{ apiVersion: 'v1', kind: 'Secret', type: 'kubernetes.io/service-account-token' },
    metadata: { name: 'ci', annotations: { 'kubernetes.io/service-account.name': 'default' } },
  },
  [`/apis/${RBAC}/v1/clusterrolebindings`]: {
    ...{ apiVersion: `${RBAC}/v1`, kind: 'ClusterRoleBinding', metadata: { name: 'guests' } },
    roleRef: { apiGroup: RBAC, kind: 'ClusterRole', name: 'cluster-admin' },
    subjects: [{ apiGroup: RBAC, kind: 'User', name: 'guest' }],
  },
};

/** A machine config whose Talos API also accepts this CA. */
export function withAcceptedCa(config: string, { pem }: Certificate): string {
  const documents = parseAllDocuments(config);
  documents.find((each) => each.has('machine'))?.setIn(['machine', 'acceptedCAs'], [{ crt: btoa(pem) }]);
  return documents.join('');
}
