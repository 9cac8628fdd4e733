import { describe, expect, it } from 'vitest';
import { type CertificateAndKey, issueLeaf } from '../../../pkg/pki/index.ts';
import type { TlsProbe } from '../../../pkg/talos/index.ts';
import { aBundleDocument } from '../../../test/builders/bundle.ts';
import { aCa, anOddCertificate, MADE_AT } from '../../../test/builders/certificates.ts';
import { aMachine } from '../../../test/builders/machine.ts';
import { NEW, OLD } from '../../../test/builders/rotation-material.ts';
import type { RefusalProof } from '../../rotation/observation.ts';
import type { IssueLeaf } from '../identities.ts';
import type { Connections, HttpsOutcome } from '../ports.ts';
import { locate, observeRefusals, type RefusalInput, unreachableEndpoints } from './refusals.ts';
import { REPORTS, reportsOnlyNew } from './reported.ts';

/** Probes apid (50000) and trustd (50001) of one control plane with the old Talos CA. */
async function said(
  found: { apid?: Partial<TlsProbe>; trustd?: Partial<TlsProbe> },
  old?: CertificateAndKey,
  issue?: IssueLeaf,
) {
  const { bundle } = await aBundleDocument();
  const ca = old ?? (await aCa('talos'));
  const next = await aCa('talos');
  const probe = async ({ port }: { readonly port: number }): Promise<TlsProbe> => ({
    ...(port === 50_000
      ? { verdict: 'untrusted-client', reason: 'unknown-authority', detail: 'tlsv1 alert unknown ca' }
      : { verdict: 'untrusted-server', reason: 'unknown-authority', detail: 'UNABLE_TO_GET_ISSUER_CERT_LOCALLY' }),
    chain: [],
    tookMs: 1,
    ...(port === 50_000 ? found.apid : found.trustd),
  });
  const proofs = await observeRefusals({
    connections: { probeTls: probe },
    clock: { now: () => MADE_AT },
    state: {
      bundle: { ...bundle, talos: next },
      previous: { ...bundle, talos: ca },
      record: { targets: { talos: next } },
    },
    machines: [{ name: 'cp1', address: '10.0.0.1', role: 'controlplane' }],
    issueLeaf: issue ?? (async () => ca),
  } as unknown as RefusalInput);
  return proofs.map(({ outcome, message }) => `${outcome}: ${message}`);
}

describe('the check that old credentials are refused', () => {
  it.each<[string, () => Promise<CertificateAndKey>]>([
    ['has expired', () => aCa('talos', { now: MADE_AT - 20 * 365 * 86_400_000 })],
    ['is no root', () => anOddCertificate({ issuer: 'CN=somebody else', isCa: true })],
  ])('still runs with an unusual old CA, such as one that %s', async (_what, make) => {
    const old = await make();

    expect(await said({}, old, issueLeaf)).toEqual([
      'refused: tlsv1 alert unknown ca',
      'refused: UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
    ]);
  });
});

describe('the result of probing with an old Talos credential', () => {
  it('is "refused" if apid rejects the old client certificate and trustd serves no certificate from the old CA', async () => {
    expect(await said({})).toEqual(['refused: tlsv1 alert unknown ca', 'refused: UNABLE_TO_GET_ISSUER_CERT_LOCALLY']);
  });

  it.each(['expired', 'not-yet-valid'] as const)(
    'is unknown if the certificate is rejected as %s, because a clock may be wrong',
    async (reason) => {
      const [apid, trustd] = await said({
        apid: { reason, detail: 'tlsv1 alert certificate expired' },
        trustd: { reason, detail: 'CERT_NOT_YET_VALID' },
      });

      expect(apid).toBe('unknown: untrusted-client: tlsv1 alert certificate expired');
      expect(trustd).toBe('unknown: untrusted-server: CERT_NOT_YET_VALID');
    },
  );

  it('is "refused" if the certificate is rejected as expired and the old CA has expired', async () => {
    const expired = await aCa('talos', { now: MADE_AT - 20 * 365 * 86_400_000 });

    expect(await said({ apid: { reason: 'expired', detail: 'alert certificate expired' } }, expired)).toEqual([
      'refused: alert certificate expired',
      'refused: UNABLE_TO_GET_ISSUER_CERT_LOCALLY',
    ]);
  });

  it('is "accepted" if trustd still serves a certificate from the old CA, even if the host name does not match', async () => {
    const [, trustd] = await said({ trustd: { reason: 'wrong-name', detail: 'ERR_TLS_CERT_ALTNAME_INVALID' } });

    expect(trustd).toBe('accepted: it serves a certificate of the old CA (ERR_TLS_CERT_ALTNAME_INVALID)');
  });
});

/** Probes one worker's kubelet port with the old Kubernetes CA. */
async function kubeletSaid(outcome: HttpsOutcome): Promise<RefusalProof | undefined> {
  const { bundle } = await aBundleDocument();
  const [old, next] = [await aCa('kubernetes'), await aCa('kubernetes')];
  const [proof] = await observeRefusals({
    connections: { probeHttps: async () => outcome },
    clock: { now: () => MADE_AT },
    state: {
      bundle: { ...bundle, kubernetes: next },
      previous: { ...bundle, kubernetes: old },
      record: { targets: { kubernetes: next } },
    },
    machines: [{ name: 'w1', address: '10.0.0.9', role: 'worker' }],
    issueLeaf: async () => old,
  } as unknown as RefusalInput);
  return proof;
}

describe('the result of probing a kubelet with an old credential', () => {
  it.each<[number, RefusalProof['outcome']]>([
    [200, 'accepted'],
    [403, 'accepted'],
    [404, 'accepted'],
    [401, 'refused'],
    [429, 'unknown'],
    [500, 'unknown'],
    [503, 'unknown'],
  ])('follows from the HTTP status, and only 401 counts as refused (%i: %s)', async (status, outcome) => {
    expect(await kubeletSaid({ kind: 'answered', status })).toEqual({
      target: 'kubernetes',
      what: 'old client certificate at kubelet of w1 (10.0.0.9:10250)',
      where: 'kubelet of w1 (10.0.0.9:10250)',
      label: 'kubelet of w1',
      outcome,
      message: `HTTP ${status}`,
    });
  });

  it('is unknown if the TLS handshake fails with an internal error instead of a certificate rejection', async () => {
    expect(await kubeletSaid({ kind: 'failed', message: 'tlsv1 alert internal error' })).toMatchObject({
      outcome: 'unknown',
      message: 'tlsv1 alert internal error',
    });
  });
});

describe('probing kube-apiserver with an old credential', () => {
  async function tried(apiServerPort: number | undefined) {
    const { bundle } = await aBundleDocument();
    const [ca, next] = [await aCa('kubernetes'), await aCa('kubernetes')];
    const asked: number[] = [];
    const probeHttps = async ({ port }: { readonly port: number }) => {
      asked.push(port);
      return { kind: 'answered', status: 401 };
    };
    const proofs = await observeRefusals({
      connections: { probeHttps },
      clock: { now: () => MADE_AT },
      state: {
        bundle: { ...bundle, kubernetes: next },
        previous: { ...bundle, kubernetes: ca },
        record: { targets: { kubernetes: next } },
      },
      machines: [{ name: 'cp1', address: '10.0.0.1', role: 'controlplane', apiServerPort }],
      issueLeaf: async () => ca,
    } as unknown as RefusalInput);
    return { asked, said: proofs.map(({ what, outcome, message }) => `${what}: ${outcome}: ${message}`) };
  }

  it('uses the port in the machine config', async () => {
    expect(await tried(7443)).toEqual({
      asked: [7443, 10_250],
      said: [
        'old client certificate at kube-apiserver of cp1 (10.0.0.1:7443): refused: HTTP 401',
        'old client certificate at kubelet of cp1 (10.0.0.1:10250): refused: HTTP 401',
      ],
    });
  });

  it('is skipped if the machine config could not be read, because the port is then unknown', async () => {
    expect(await tried(undefined)).toEqual({
      asked: [10_250],
      said: [
        'old client certificate at kube-apiserver of cp1 (10.0.0.1): unknown: its configuration could not be read, so the port is not known',
        'old client certificate at kubelet of cp1 (10.0.0.1:10250): refused: HTTP 401',
      ],
    });
  });
});

describe("an etcd member on a separate subnet from the node's address", () => {
  it('is probed at the address that it advertises', async () => {
    const machines = [locate(aMachine({ etcd: { addresses: ['2001:db8::1'] } }))];
    const probeTls = async ({ host }: { host: string }) => ({ verdict: 'unreachable', detail: host, chain: [] });

    const [client] = await unreachableEndpoints({
      connections: { probeTls } as unknown as Connections,
      machines,
      targets: ['etcd'],
    });

    expect(client?.where).toBe('etcd of cp1 ([2001:db8::1]:2379)');
  });

  it.each([
    ['Dropping', true, true],
    ['Issuing', true, false],
    ['Dropping', false, false],
  ] as const)(
    'counts as trusting only the new CA once healthy in the Dropping stage (stage %s, healthy %s: %s)',
    (stands, healthy, expected) => {
      const machine = aMachine({ targets: ['etcd'], stands, talos: { etcdService: { running: true, healthy } } });

      expect(reportsOnlyNew(REPORTS.etcd, machine, { old: OLD.etcd, new: NEW.etcd })).toBe(expected);
    },
  );
});
