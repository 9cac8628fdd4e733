import { describe, expect, it } from 'vitest';
import { ADMISSION } from '../../../internal/simulator/kube/admission.ts';
import { storeRootCa } from '../../../internal/simulator/root-ca.ts';
import { ROOT_CA_POLICY } from '../../../pkg/kube/index.ts';
import { parseCertificates } from '../../../pkg/pki/index.ts';
import { DEFAULT_CA, PROMETHEUS } from '../applications/builders.ts';
import { aDesk } from '../applications/desk.ts';
import { rotation } from '../rotation-scenarios.ts';
import { effects, hookedRotations } from './hooked-rotation.ts';

const rotate = hookedRotations();

const LATEST = { talosVersion: '1.15.0', shape: 'typed-etcd' };

/** A response to a leak of the Kubernetes CA. Its checks say that no pod keeps that CA. */
function leak(spec = {}, topology = '1+1') {
  const scenario = rotation(topology, ['kubernetes'], { compromised: true, restartWorkloads: 'Rolling' });
  return { ...scenario, spec: { ...scenario.spec, ...spec } };
}

/** The different contents of the namespaces' files, with each CA as its role. */
function published({ kubernetes, mint }) {
  const role = ({ fingerprint }) =>
    ['old', 'new'].find(
      (_name, generation) => mint.ca('kubernetes', generation).certificate.fingerprint === fingerprint,
    );
  const files = [...kubernetes.rootCas.values()].map((pem) => parseCertificates(pem).map((ca) => role(ca) ?? 'third'));
  return [...new Set(files.map(String))];
}

const restartsOf = (result, app) =>
  effects(result, 'restart-workload').flatMap((each) => (each.endsWith(`/${app}`) ? each.split(' ')[0] : []));

const policies = ({ world }) => ADMISSION.flatMap((each) => each.list(world));

/** Creates a namespace as the controller manager would, with one Deployment. */
function addNamespace(world) {
  const { kubernetes } = world;
  kubernetes.rootCas.set('late', kubernetes.leader(world).plane.controllerManager.rootCa);
  const [web] = kubernetes.workloads.deployments.filter(({ name }) => name === 'web');
  kubernetes.workloads.deployments.push({ ...web, namespace: 'late', name: 'shop', restartedAt: undefined });
  kubernetes.workloads.control(world);
}

describe('a leak response', () => {
  it.each([
    ['1.14.1', {}],
    ['1.15.0', LATEST],
    ['a cluster in mid-upgrade', { controlPlanes: 3, upgraded: ['cp1', 'cp3'] }],
  ])('keeps the leaked CA from pods from Issuing on, with two restarts, on %s', async (_where, cluster) => {
    const seen = [];
    const look = (world) => seen.push(...published(world));
    const result = await rotate({ ...leak(), ...cluster }, { onDropping: look, onFinalizing: look });

    expect(seen).toEqual(['new', 'new']);
    expect(restartsOf(result, 'web')).toEqual(['Accepting', 'Issuing']);
    expect([published(result.world), policies(result)]).toEqual([['new'], []]);
  });

  it.each([
    ['1.14.1', {}, ['Issuing']],
    ['1.15.0', LATEST, ['Issuing', 'Finalizing']],
  ])('without the bundle, restarts again only where pods got both CAs: %s', async (_where, cluster, stages) => {
    const result = await rotate({ ...leak({ rootCaBundle: 'Skip' }), ...cluster });

    expect(restartsOf(result, 'web')).toEqual(stages);
  });

  it('without the bundle, restarts again if the leaked CA came back while nobody looked', async () => {
    const onDropping = ({ kubernetes, bundle }) => {
      for (const [namespace, pem] of kubernetes.rootCas)
        for (const text of [pem + bundle.kubernetes.certificate.pem, pem])
          storeRootCa(kubernetes, namespace, { pem: text });
    };

    const result = await rotate(leak({ rootCaBundle: 'Skip' }), { onDropping });

    expect(restartsOf(result, 'web')).toEqual(['Issuing', 'Finalizing']);
  });

  it('names the pods that it may not restart', async () => {
    const result = await rotate({ ...leak({ rootCaBundle: 'Skip', restartWorkloads: 'Never' }), ...LATEST });

    expect(result.operation.status.caRotation.staleWorkloads.owners).toContain('kube-system/Deployment/coredns');
  });

  it.each([
    ['Issuing', 'Issuing'],
    ['Dropping', 'Finalizing'],
  ])('restarts the pods of a namespace that is created in %s, and no others for it', async (stage, restartedIn) => {
    const result = await rotate({ ...leak(), ...LATEST }, { [`on${stage}`]: addNamespace });

    expect(restartsOf(result, 'shop').at(-1)).toBe(restartedIn);
    expect(restartsOf(result, 'web')).toEqual(['Accepting', 'Issuing']);
  });

  it('updates a policy that only counts certificates', async () => {
    const counting = "!has(object.metadata.annotations) || object.data['ca.crt'].split('BEGIN CERT').size() > 2";
    const onAwaitingCredentials = ({ kubernetes: { storage } }) => {
      const policy = storage.find(ADMISSION[0], undefined, ROOT_CA_POLICY);
      storage.put(ADMISSION[0], { ...policy, spec: { ...policy.spec, validations: [{ expression: counting }] } });
    };

    const result = await rotate({ ...leak(), ...LATEST }, { onAwaitingCredentials });

    expect(result.calls.filter((call) => /^PATCH .*validatingadmissionpolicies/.test(call))).toHaveLength(1);
    expect(restartsOf(result, 'web')).toEqual(['Accepting', 'Issuing']);
  });

  it('survives a kill or a late reply in the withdrawal and in the removal', async () => {
    const scenario = { ...leak({}, '1+0'), ...LATEST };
    const { calls, world } = await rotate(scenario);
    const writes = [...calls.keys()].filter((at) => calls[at] === 'PATCH configmaps');
    const { size } = world.kubernetes.rootCas;

    expect(writes).toHaveLength(3 * size);
    for (const at of [writes[size], writes[2 * size]]) {
      for (const outcome of ['crash-after', 'late']) {
        const result = await rotate({ ...scenario, faults: [{ at, outcome }] });
        expect([result.end, published(result.world), policies(result)]).toEqual(['done', ['new'], []]);
      }
    }
  });
});

describe('a rotation on Talos 1.15', () => {
  it('writes each namespace twice, and never for the order of the CAs', async () => {
    const { calls, world } = await rotate(LATEST);

    expect(calls.filter((call) => call === 'PATCH configmaps')).toHaveLength(2 * world.kubernetes.rootCas.size);
  });

  it.each([
    ['completes', [], 'done', 'new,third'],
    ['is aborted', [{ what: 'delete', at: 5_000 }], 'gone', 'old,third'],
  ])('leaves pods a third accepted CA when it %s', async (_how, happenings, end, file) => {
    const result = await rotate({ ...LATEST, thirdCa: true, happenings });

    expect([result.end, published(result.world), policies(result)]).toEqual([end, [file], []]);
  });

  it('restarts a pod with data in place, once', async () => {
    const desk = await aDesk('1+0', [PROMETHEUS], { version: '1.15.0' });

    const { code, text } = await desk.rotate(DEFAULT_CA);

    expect([code, desk.fates(), desk.cutOff()], text).toEqual([0, [[1, 1, 1]], []]);
  });
});

it('gives pods no third accepted CA on Talos 1.14, which does not publish it', async () => {
  const seen = [];
  const result = await rotate({ thirdCa: true }, { onDropping: (world) => seen.push(...published(world)) });

  expect([seen, published(result.world)]).toEqual([['old,new'], ['new']]);
});
