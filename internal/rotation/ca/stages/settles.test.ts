import { describe, expect, it } from 'vitest';
import type { Fingerprint } from '../../../../pkg/pki/index.ts';
import { aCondition, ago, anObservation, NOW, type ObservationOptions } from '../../../../test/builders/rotation.ts';
import { NEW, OLD, print } from '../../../../test/builders/rotation-material.ts';
import { decide } from '../../decide.ts';
import type { AuthenticationReading, Observation, StaleWorkload } from '../../observation.ts';

const AGGREGATOR = 'kubernetes-aggregator';

/** extension-apiserver-authentication with these CAs. */
function holding(requestheader: readonly Fingerprint[], client: readonly Fingerprint[] = [OLD.kubernetes]) {
  return reading({ present: true, uid: 'uid-authentication', requestheader, client });
}

function reading(value: AuthenticationReading): Observation['kubernetes'] {
  return { authentication: { known: true, value } };
}

function without(observation: Observation, part: keyof Observation['kubernetes']): Observation {
  const { [part]: _gone, ...kubernetes } = observation.kubernetes;
  return { ...observation, kubernetes };
}

describe.each(['Accepting', 'AwaitingCredentials'] as const)('the wait for the new aggregator CA in %s', (stage) => {
  const targets = stage === 'Accepting' ? ([AGGREGATOR] as const) : (['talos', AGGREGATOR] as const);
  const both = holding([OLD[AGGREGATOR], NEW[AGGREGATOR]]);
  function settling(options: ObservationOptions) {
    return anObservation({ stage, targets, conditions: [], ...options });
  }

  it('waits until extension-apiserver-authentication is read', () => {
    expect(decide(without(settling({}), 'authentication'))).toEqual({
      kind: 'wait',
      reason: 'SettlingAggregator',
      message: 'reading extension-apiserver-authentication',
      recheckAfterMs: 1500,
    });
  });

  it('records when extension-apiserver-authentication first holds the new CA', () => {
    const message = 'extension-apiserver-authentication holds the new aggregator CA dfdfdfdfdfdfdfdf';

    expect(decide(settling({ kubernetes: both }))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'SettlingAggregator',
      message,
      conditions: [{ type: 'AggregatorAccepted', status: 'True', reason: 'SettlingAggregator', message }],
    });
  });

  it('gives extension API servers two minutes to read the new CA', () => {
    const conditions = [aCondition('AggregatorAccepted', 'True', 75)];

    expect(decide(settling({ kubernetes: both, conditions }))).toEqual({
      awaits: expect.any(String),
      kind: 'wait',
      reason: 'SettlingAggregator',
      message:
        'extension-apiserver-authentication holds the new aggregator CA dfdfdfdfdfdfdfdf; extension API servers have 45 s more to read it',
      recheckAfterMs: 5000,
    });
  });

  it('schedules its next check for the exact end of the two-minute settle time', () => {
    const conditions = [aCondition('AggregatorAccepted', 'True', 117)];

    expect(decide(settling({ kubernetes: both, conditions }))).toMatchObject({ kind: 'wait', recheckAfterMs: 3000 });
  });

  it('ends two minutes after the time stored in the AggregatorAccepted condition', () => {
    const conditions = [aCondition('AggregatorAccepted', 'True', 120)];

    expect(decide(settling({ kubernetes: both, conditions }))).toMatchObject({ effect: { kind: 'enter-stage' } });
  });

  it.each([
    ['holds the old CA alone', holding([OLD[AGGREGATOR]])],
    ['is not there', reading({ present: false })],
  ])('lasts, and later blocks, while extension-apiserver-authentication %s', (_what, kubernetes) => {
    const expected = {
      reason: 'SettlingAggregator',
      message: 'extension-apiserver-authentication does not hold the new aggregator CA dfdfdfdfdfdfdfdf yet',
    };

    expect(decide(settling({ kubernetes, status: { stageStartedAt: ago(60) } }))).toMatchObject({
      ...expected,
      kind: 'wait',
      recheckAfterMs: 1500,
    });
    expect(decide(settling({ kubernetes }))).toMatchObject({ ...expected, kind: 'blocked' });
  });

  it('restarts the two-minute wait if the new CA disappears from extension-apiserver-authentication', () => {
    const conditions = [aCondition('AggregatorAccepted', 'True', 600)];

    expect(decide(settling({ kubernetes: holding([OLD[AGGREGATOR]]), conditions }))).toMatchObject({
      effect: { kind: 'update-status' },
      conditions: [{ type: 'AggregatorAccepted', status: 'False' }],
    });
  });

  it('blocks if extension-apiserver-authentication cannot be read', () => {
    const kubernetes = { authentication: { known: false, why: 'failed', message: '403 Forbidden' } } as const;

    expect(decide(settling({ kubernetes }))).toMatchObject({
      kind: 'blocked',
      reason: 'KubernetesUnknown',
      message: 'extension-apiserver-authentication: 403 Forbidden',
    });
  });
});

describe('the hand-off', () => {
  const handoff = (value: string) => ({ annotations: { 'ichor.maesh.dev/credentials-handoff': value } });
  const token = 'talos=afafafafafafafaf,kubernetes=bfbfbfbfbfbfbfbf';

  it('waits until the user acknowledges the new talosconfig and kubeconfig', () => {
    expect(decide(anObservation({ stage: 'AwaitingCredentials', ...handoff('') }))).toEqual({
      kind: 'wait',
      reason: 'AwaitingCredentials',
      message: 'the new talosconfig and kubeconfig are ready; waiting for you to complete the hand-off',
      recheckAfterMs: 1500,
      watch: [],
    });
  });

  it("continues when acknowledged with the fingerprints of this rotation's new CAs", () => {
    expect(decide(anObservation({ stage: 'AwaitingCredentials', ...handoff(token) }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Issuing' },
    });
  });

  it.each(['talos=a01da01da01da01d,kubernetes=b01db01db01db01d', 'talos=afafafafafafafaf', 'yes'])(
    'keeps waiting if the acknowledgement does not match the new CA fingerprints: %s',
    (value) => {
      expect(decide(anObservation({ stage: 'AwaitingCredentials', ...handoff(value) })).reason).toBe(
        'AwaitingCredentials',
      );
    },
  );

  it('does not accept an empty acknowledgement, even if the status lists no certificates', () => {
    const status = { certificates: [] };

    expect(decide(anObservation({ stage: 'AwaitingCredentials', status, ...handoff('') })).reason).toBe(
      'AwaitingCredentials',
    );
  });

  it('accepts an acknowledgement that also lists the etcd and aggregator CAs when they are rotated', () => {
    const targets = ['talos', 'etcd', AGGREGATOR] as const;
    const given = 'talos=afafafafafafafaf,etcd=cfcfcfcfcfcfcfcf,kubernetes-aggregator=dfdfdfdfdfdfdfdf';

    expect(decide(anObservation({ stage: 'AwaitingCredentials', targets, ...handoff(given) }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Issuing' },
    });
  });

  it('updates a node that joined with the old config before moving on to Issuing', () => {
    const except = { w1: { stands: 'Before' } } as const;

    expect(decide(anObservation({ stage: 'AwaitingCredentials', except, ...handoff(token) }))).toMatchObject({
      effect: { kind: 'apply-config', machine: 'w1', stage: 'Accepting' },
    });
  });
});

describe('before the old Kubernetes CA is dropped', () => {
  const issuing = (kubernetes: Observation['kubernetes'], options: ObservationOptions = {}) =>
    anObservation({ stage: 'Issuing', targets: ['kubernetes'], kubernetes, ...options });

  it('the rotation waits, then blocks, until kube-root-ca.crt holds the new CA in every namespace', () => {
    const rootCa = { known: true, value: { total: 9, stale: ['a', 'b', 'c', 'd', 'e', 'f', 'g'] } } as const;

    const expected = {
      reason: 'PublishingRootCA',
      message: 'kube-root-ca.crt lacks the new CA in 7 of 9 namespaces: a, b, c, d, e and 2 more',
    };
    const soon = { conditions: [], status: { stageStartedAt: ago(60) } };

    expect(decide(issuing({ rootCa }, soon))).toMatchObject({ ...expected, kind: 'wait', recheckAfterMs: 1500 });
    expect(decide(issuing({ rootCa }, { conditions: [] }))).toMatchObject({ ...expected, kind: 'blocked' });
  });

  it('Ichor sets the RootCaPublished condition once every kube-root-ca.crt holds the new CA', () => {
    const rootCa = { known: true, value: { total: 9, stale: [] } } as const;
    const message = 'kube-root-ca.crt has the new CA in all 9 namespaces';

    expect(decide(issuing({ rootCa }, { conditions: [] }))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'PublishingRootCA',
      message,
      conditions: [{ type: 'RootCaPublished', status: 'True', reason: 'PublishingRootCA', message }],
    });
  });

  it('Ichor waits for kube-root-ca.crt in a new namespace without resetting the RootCaPublished condition', () => {
    const rootCa = { known: true, value: { total: 10, stale: ['ci-17'] } } as const;

    expect(decide(issuing({ rootCa }))).toMatchObject({ kind: 'wait', reason: 'PublishingRootCA' });
  });

  it('Ichor resets the RootCaPublished condition if kube-root-ca.crt reverts to the old CA', () => {
    const rootCa = { known: true, value: { total: 9, stale: ['default', 'kube-system'] } } as const;

    expect(decide(issuing({ rootCa }))).toMatchObject({
      effect: { kind: 'update-status' },
      conditions: [{ type: 'RootCaPublished', status: 'False' }],
    });
  });

  it('five namespaces with an outdated kube-root-ca.crt are all reported, without "and 0 more"', () => {
    const rootCa = { known: true, value: { total: 9, stale: ['a', 'b', 'c', 'd', 'e'] } } as const;

    expect(decide(issuing({ rootCa })).message).toBe(
      'kube-root-ca.crt lacks the new CA in 5 of 9 namespaces: a, b, c, d, e',
    );
  });

  it('an outdated kube-root-ca.crt blocks without resetting the RootCaPublished condition if that was never set', () => {
    const rootCa = { known: true, value: { total: 9, stale: ['kube-system'] } } as const;

    expect(decide(issuing({ rootCa }, { conditions: [] }))).toMatchObject({
      kind: 'blocked',
      reason: 'PublishingRootCA',
    });
  });

  it('the rotation waits until kube-root-ca.crt is read, and blocks if the read fails', () => {
    expect(decide(without(issuing({}), 'rootCa'))).toMatchObject({
      kind: 'wait',
      reason: 'PublishingRootCA',
      message: 'reading kube-root-ca.crt of every namespace',
    });
    expect(decide(issuing({ rootCa: { known: false, why: 'failed', message: '503' } }))).toMatchObject({
      kind: 'blocked',
      reason: 'KubernetesUnknown',
      message: 'kube-root-ca.crt: 503',
    });
  });

  const web: StaleWorkload = { owner: 'default/Deployment/web', pods: 3, restartable: true };
  const db: StaleWorkload = { owner: 'default/StatefulSet/db', pods: 1, restartable: true };
  const bare: StaleWorkload = { owner: 'default/Pod/debug', pods: 1, restartable: false };
  const listed = ({ owner }: StaleWorkload) => ({ status: { staleWorkloads: { total: 1, owners: [owner] } } });
  const stale = (...value: StaleWorkload[]) => ({ stalePods: { known: true as const, value } });

  it('workloads that started with the old CA are not restarted by default', () => {
    expect(decide(issuing(stale(web), listed(web)))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Dropping' },
    });
  });

  it('workloads that started with the old CA are restarted in turn with the Rolling policy', () => {
    expect(decide(issuing(stale(web, db), { restartWorkloads: 'Rolling' }))).toEqual({
      kind: 'act',
      effect: { kind: 'restart-workload', owner: 'default/Deployment/web' },
      reason: 'RestartingWorkloads',
      message: 'default/Deployment/web: 3 pods started with the old root CA; restarting it',
      mark: { workloads: [{ owner: 'default/Deployment/web', action: 'Restarted' }] },
    });
  });

  it('at most two workloads restart at a time', () => {
    const cron = { ...db, owner: 'default/DaemonSet/log' };
    const going = { ...web, restart: { message: '1 of 3 pods are new', since: NOW } };

    expect(decide(issuing(stale(going, db, cron), { restartWorkloads: 'Rolling' }))).toMatchObject({
      effect: { kind: 'restart-workload', owner: 'default/StatefulSet/db' },
    });
    expect(
      decide(
        issuing(stale(going, { ...db, restart: { message: '0 of 1 pods are new', since: NOW } }, cron), {
          restartWorkloads: 'Rolling',
        }),
      ),
    ).toEqual({
      kind: 'wait',
      reason: 'RestartingWorkloads',
      message: 'restarting default/Deployment/web, default/StatefulSet/db; 3 workloads left',
      recheckAfterMs: 1500,
    });
  });

  const paused = { ...web, owner: 'default/Deployment/app', heldBy: 'its rollouts are paused' };
  const onDelete = { ...db, owner: 'default/DaemonSet/cni', heldBy: 'it replaces a pod only when somebody deletes it' };

  it('a workload that a rollout cannot restart does not delay the restart of other workloads', () => {
    expect(decide(issuing(stale(paused, onDelete, db), { restartWorkloads: 'Rolling' }))).toMatchObject({
      effect: { kind: 'restart-workload', owner: 'default/StatefulSet/db' },
    });
    const going = { ...db, restart: { message: '0 of 1 pods are new' } };
    expect(decide(issuing(stale(paused, going), { restartWorkloads: 'Rolling' }))).toMatchObject({ kind: 'wait' });
  });

  /** The decision that follows once the list of stale workloads is stored. */
  const onceListed = (kubernetes: Observation['kubernetes'], options: ObservationOptions) => {
    const listing = decide(issuing(kubernetes, options));
    expect(listing.reason).toBe('WorkloadsListed');
    return decide(issuing(kubernetes, { ...options, status: listing.mark }));
  };

  it('workloads that a rollout cannot restart are reported after the others have restarted', () => {
    expect(onceListed(stale(paused, onDelete), { restartWorkloads: 'Rolling' })).toEqual({
      kind: 'blocked',
      reason: 'RestartingWorkloads',
      message:
        'pods that started with the old root CA cannot be restarted: default/Deployment/app (its rollouts are paused), default/DaemonSet/cni (it replaces a pod only when somebody deletes it)',
      remedies: [expect.objectContaining({ action: 'fix' }), expect.objectContaining({ field: 'spec.skipWorkloads' })],
      recheckAfterMs: 30_000,
    });
  });

  it('a workload restart that is stuck for twenty minutes lets other workloads restart, then blocks the rotation', () => {
    const asked = (secondsAgo: number) => ({ message: '1 of 3 pods are new', since: NOW - secondsAgo * 1000 });
    const publishedFor = (seconds: number): ObservationOptions => ({
      restartWorkloads: 'Rolling',
      conditions: [aCondition('RootCaPublished', 'True', seconds)],
    });
    const rolling = publishedFor(1200);
    const going = { ...web, restart: asked(1199) };
    const stuck = { ...web, restart: asked(1200) };
    const foreign = { ...db, restart: { message: '0 of 1 new pods are available' } };

    expect(decide(issuing(stale(going, foreign), rolling))).toMatchObject({
      kind: 'wait',
      message: 'restarting default/Deployment/web; 2 workloads left',
    });
    expect(decide(issuing(stale(stuck, { ...stuck, owner: 'default/Deployment/api' }, db), rolling))).toMatchObject({
      effect: { kind: 'restart-workload', owner: 'default/StatefulSet/db' },
    });
    expect(onceListed(stale(stuck, foreign), rolling)).toEqual({
      kind: 'blocked',
      reason: 'RestartingWorkloads',
      message:
        'pods that started with the old root CA cannot be restarted: default/StatefulSet/db (its rollout has not finished after 20 minutes: 0 of 1 new pods are available); these workloads cannot finish a restart until you fix the cause: default/Deployment/web (its rollout has not finished after 20 minutes: 1 of 3 pods are new)',
      remedies: [expect.objectContaining({ action: 'fix' }), expect.objectContaining({ field: 'spec.skipWorkloads' })],
      recheckAfterMs: 30_000,
    });
    // A rollout that was already running gets twenty minutes from the publication of the new root CA.
    expect(decide(issuing(stale(stuck, foreign), publishedFor(1199)))).toMatchObject({ kind: 'wait' });
  });

  it('a bare pod, which cannot be restarted, does not block the rotation', () => {
    expect(decide(issuing(stale(bare), { ...listed(bare), restartWorkloads: 'Rolling' }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Dropping' },
    });
  });

  it('the rotation waits until pods are listed, and blocks if the listing fails', () => {
    const options = { restartWorkloads: 'Rolling' } as const;

    expect(decide(without(issuing({}, options), 'stalePods'))).toMatchObject({
      kind: 'wait',
      reason: 'RestartingWorkloads',
      message: 'listing pods that started with the old root CA',
    });
    expect(decide(issuing({ stalePods: { known: false, why: 'failed', message: '503' } }, options))).toMatchObject({
      kind: 'blocked',
      reason: 'KubernetesUnknown',
      message: 'pods: 503',
    });
  });
});

describe('removing old CAs from the extension-apiserver-authentication ConfigMap in Finalizing', () => {
  const targets = [AGGREGATOR] as const;
  function finalizing(kubernetes: Observation['kubernetes'], options: ObservationOptions = {}) {
    return anObservation({ stage: 'Finalizing', targets, kubernetes, conditions: [], ...options });
  }
  const right = holding([NEW[AGGREGATOR]]);

  it('deletes the ConfigMap by UID if it holds the old CA beside the new one', () => {
    expect(decide(finalizing(holding([OLD[AGGREGATOR], NEW[AGGREGATOR]])))).toEqual({
      kind: 'act',
      effect: { kind: 'reset-authentication', uid: 'uid-authentication' },
      reason: 'ResettingAuthentication',
      message:
        'extension-apiserver-authentication still has the old CA in requestheader-client-ca-file; deleting it so that the API servers recreate it',
    });
  });

  it('waits for a missing ConfigMap to be recreated, and blocks if it stays missing', () => {
    const expected = {
      reason: 'ResettingAuthentication',
      message: 'extension-apiserver-authentication does not exist',
    };
    const missing = reading({ present: false });

    expect(decide(finalizing(missing, { status: { stageStartedAt: ago(60) } }))).toMatchObject({
      ...expected,
      kind: 'wait',
      recheckAfterMs: 1500,
    });
    expect(decide(finalizing(missing))).toMatchObject({ ...expected, kind: 'blocked' });
  });

  it('records when the ConfigMap first holds only the new CAs', () => {
    const message = 'extension-apiserver-authentication holds only the new CAs';

    expect(decide(finalizing(right))).toEqual({
      kind: 'act',
      effect: { kind: 'update-status' },
      reason: 'ResettingAuthentication',
      message,
      conditions: [{ type: 'AuthenticationReset', status: 'True', reason: 'ResettingAuthentication', message }],
    });
  });

  it('watches the corrected ConfigMap for two minutes', () => {
    expect(decide(finalizing(right, { conditions: [aCondition('AuthenticationReset', 'True', 100)] }))).toEqual({
      awaits: expect.any(String),
      kind: 'wait',
      reason: 'ResettingAuthentication',
      message: 'extension-apiserver-authentication holds only the new CAs; watching it for 20 s more',
      recheckAfterMs: 5000,
    });
    expect(decide(finalizing(right, { conditions: [aCondition('AuthenticationReset', 'True', 120)] }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Done' },
    });
  });

  it('starts over if an API server writes the old CA back after the ConfigMap was corrected', () => {
    const conditions = [aCondition('AuthenticationReset', 'True', 100)];

    expect(decide(finalizing(holding([NEW[AGGREGATOR], OLD[AGGREGATOR]]), { conditions }))).toMatchObject({
      effect: { kind: 'update-status' },
      conditions: [{ type: 'AuthenticationReset', status: 'False' }],
    });
  });

  it('does not start until every API server is verified to use the new CA', () => {
    const except = { cp3: { runs: 'Issuing' } } as const;

    expect(decide(finalizing(holding([OLD[AGGREGATOR], NEW[AGGREGATOR]]), { except }))).toMatchObject({
      kind: 'blocked',
      reason: 'ProvingMachine',
      message: 'cp3: the aggregation layer accepts d01dd01dd01dd01d, dfdfdfdfdfdfdfdf; expected only dfdfdfdfdfdfdfdf',
    });
  });

  it('tolerates a CA that the user added to the machine config, because the API servers would write it back', () => {
    const owners = print('eeee');
    const pki = { aggregatorAccepted: [NEW[AGGREGATOR], owners] };
    const conditions = [aCondition('AuthenticationReset', 'True', 120)];

    expect(decide(finalizing(holding([owners, NEW[AGGREGATOR]]), { pki, conditions }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Done' },
    });
  });

  it('reports a CA that the user added as expected, when it deletes the ConfigMap because of the old CA', () => {
    const owners = print('eeee');
    const pki = { aggregatorAccepted: [NEW[AGGREGATOR], owners] };

    expect(decide(finalizing(holding([OLD[AGGREGATOR], NEW[AGGREGATOR], owners]), { pki })).message).toBe(
      'extension-apiserver-authentication still has the old CA in requestheader-client-ca-file; deleting it so that the API servers recreate it',
    );
  });

  it('deletes a ConfigMap that holds no CA', () => {
    expect(decide(finalizing(holding([])))).toMatchObject({
      effect: { kind: 'reset-authentication' },
      message:
        'requestheader-client-ca-file of extension-apiserver-authentication holds nothing and should hold only dfdfdfdfdfdfdfdf; deleting it so that the API servers recreate it',
    });
  });

  it('ignores targets whose CA is not published in the ConfigMap', () => {
    const conditions = [aCondition('AuthenticationReset', 'True', 120)];

    expect(decide(finalizing(right, { targets: ['talos', AGGREGATOR], conditions }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Done' },
    });
  });

  it('removes a CA that an earlier rotation left in the ConfigMap', () => {
    expect(decide(finalizing(holding([print('eeee'), NEW[AGGREGATOR]])))).toMatchObject({
      effect: { kind: 'reset-authentication' },
    });
  });

  it('checks client-ca-file when the Kubernetes CA is rotated', () => {
    const client = holding([OLD[AGGREGATOR]], [OLD.kubernetes, NEW.kubernetes]);

    expect(decide(finalizing(client, { targets: ['kubernetes'] }))).toMatchObject({
      effect: { kind: 'reset-authentication', uid: 'uid-authentication' },
      message:
        'extension-apiserver-authentication still has the old CA in client-ca-file; deleting it so that the API servers recreate it',
    });
  });

  it('is skipped if neither the Kubernetes CA nor the aggregator CA is rotated', () => {
    expect(decide(finalizing(reading({ present: false }), { targets: ['talos', 'etcd'] }))).toMatchObject({
      effect: { kind: 'enter-stage', stage: 'Done' },
    });
  });

  it('waits until the ConfigMap is read, and blocks if it cannot be', () => {
    expect(decide(without(finalizing({}), 'authentication'))).toMatchObject({
      kind: 'wait',
      reason: 'ResettingAuthentication',
      message: 'reading extension-apiserver-authentication',
    });
    expect(decide(finalizing({ authentication: { known: false, why: 'failed', message: '503' } }))).toMatchObject({
      kind: 'blocked',
      reason: 'KubernetesUnknown',
      message: 'extension-apiserver-authentication: 503',
    });
  });
});
