import { describe, expect, it } from 'vitest';
import { CA_TARGETS, KEY_TARGETS, TARGETS } from '../../../api/v1alpha1/index.ts';
import { aManagedCluster } from '../sample/managed-cluster.ts';
import { aTroubledCluster } from '../sample/troubled-cluster.ts';

const EXPOSED = [...CA_TARGETS, ...KEY_TARGETS];

describe('the plan of a rotation', () => {
  it('names only the leaked secrets that are still in use', async () => {
    const { ok, stopIn, until } = await aTroubledCluster(1, 0);
    const plan = (options: string) => ok(`cluster rotate ${options} --dry-run`);
    expect(await plan('--only talos')).not.toContain('leaked');
    expect(await plan('--only talos --compromised')).toContain(`stay valid: ${TARGETS.slice(1).join(', ')}.`);

    await stopIn('AwaitingCredentials', 'cluster rotate --all --compromised');
    await until('operation abort --yes', () => false);

    expect(await plan(`--only ${EXPOSED} --compromised`)).not.toContain('have leaked too');
    expect(await plan('--only talos --compromised')).toContain(`stay valid: ${EXPOSED.slice(1).join(', ')}.`);
    expect(await plan('--only talos')).toContain(`still in use: ${EXPOSED.join(', ')}. This rotation is not a leak`);
  });
});

describe("the controller's pages", () => {
  it('offer the exposed secrets after an abort, and name those that a partial response leaves', async () => {
    const { management, operations, rotate, until, call } = await aManagedCluster();
    const outside = async (name: string) => (await call('getOperation', { name })).operation.leakedOutside;
    await rotate('all', { targets: TARGETS, compromised: true });
    await until('all', 'AwaitingCredentials');
    await operations.delete('all');
    await management.wait(200_000);

    const { findings } = (await call('getCluster', {})).cluster;
    expect(findings[0]).toMatchObject({ kind: 'Exposed', targets: EXPOSED });

    await rotate('part', { targets: ['talos'], compromised: true });
    await until('part', 'AwaitingCredentials');
    expect(await outside('part')).toEqual(EXPOSED.slice(1));
  });
});
