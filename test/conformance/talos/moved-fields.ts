import { describe, expect, it } from 'vitest';
import type { SecretsBundle } from '../../../pkg/bundle/index.ts';
import { Secret } from '../../../pkg/pki/index.ts';
import { type ConfigDocuments, editDocuments } from './documents.ts';
import { KUBERNETES_ROW, seeRow } from './rows.ts';
import { failureOf, PATIENT } from './subject.ts';
import type { Subject } from './target.ts';

interface Move {
  /** Field names under `cluster` in the legacy document. */
  readonly fields: readonly string[];
  readonly document: (bundle: SecretsBundle, documents: ConfigDocuments) => { kind: string } & Record<string, unknown>;
  readonly moves: readonly string[];
}

/** The legacy fields that hold Kubernetes secrets, and their equivalent typed documents. */
const MOVES: Readonly<Record<string, Move>> = {
  'the Kubernetes CA': {
    fields: ['ca'],
    document: ({ kubernetes: ca }) => ({
      kind: 'KubeAPIServerCAConfig',
      issuingCA: { cert: ca.certificate.pem, key: ca.key.expose() },
    }),
    moves: [],
  },
  'the aggregator CA': {
    fields: ['aggregatorCA'],
    document: ({ aggregator: ca }) => ({
      kind: 'KubeAggregatorCAConfig',
      issuingCA: { cert: ca.certificate.pem, key: ca.key.expose() },
    }),
    moves: [],
  },
  'the service-account key, with the endpoint as issuer': {
    fields: ['serviceAccount'],
    document: ({ serviceAccount }, { main }) => ({
      kind: 'KubeServiceAccountConfig',
      issuer: {
        privateKey: serviceAccount.privateKey.expose(),
        issuerURL: main.getIn(['cluster', 'controlPlane', 'endpoint']),
      },
    }),
    moves: [],
  },
  'the encryption secret, as the key that Talos makes of it': {
    fields: ['secretboxEncryptionSecret'],
    document: ({ secretboxEncryptionSecret }) => ({
      kind: 'KubeEtcdEncryptionConfig',
      config: {
        resources: [
          {
            resources: ['secrets'],
            providers: [
              { secretbox: { keys: [{ name: 'key2', secret: secretboxEncryptionSecret }] } },
              { identity: {} },
            ],
          },
        ],
      },
    }),
    moves: [...KUBERNETES_ROW, 'EtcdEncryptionConfig'],
  },
};

/** Tests moving unchanged secrets from the legacy document to a typed one. Needs a cluster with a legacy config. */
export function movedFieldsConformance(subject: () => Subject): void {
  describe('moving fields from the legacy machine config document to a typed document', PATIENT, () => {
    it.each(Object.entries(MOVES))('updates the expected resources: %s', async (_name, { fields, document, moves }) => {
      const { first, target } = subject();
      await seeRow(first, {
        edit: (documents) => {
          const typed = document(target.bundle, documents);
          for (const field of fields) documents.main.deleteIn(['cluster', field]);
          documents.add(typed);
        },
        moves,
      });
    });

    it('is refused if the endpoint moves without the service-account key, whose token issuer is that endpoint', async () => {
      const { first } = subject();
      const { config } = await first.configuration('active');
      const half = editDocuments(config.expose(), (documents) => {
        const { main } = documents;
        const endpoint = main.getIn(['cluster', 'controlPlane', 'endpoint']);
        const clusterName = main.getIn(['cluster', 'clusterName']);
        main.deleteIn(['cluster', 'controlPlane']);
        main.deleteIn(['cluster', 'clusterName']);
        documents.add({ kind: 'KubeClusterConfig', clusterName, endpoint });
      });

      const error = await failureOf(first.apply({ config: Secret.of('machine-config', half), mode: 'NO_REBOOT' }));

      expect(error).toMatchObject({ kind: 'invalid', outcome: 'not-done' });
      expect(error.message).toContain('.cluster.serviceAccount');
    });
  });
}
