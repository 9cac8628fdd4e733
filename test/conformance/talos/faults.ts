import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Secret } from '../../../pkg/pki/index.ts';
import { createTalosMachine, isTalosError, type TalosMachine } from '../../../pkg/talos/index.ts';
import { type LossyProxy, lossyProxy } from '../../support/lossy-proxy.ts';
import { PKI_KINDS } from './kinds.ts';
import { atRest, failureOf, PATIENT, persistent, podsReady, until } from './subject.ts';
import type { Subject } from './target.ts';

/**
 * Tests lost replies, dropped requests and repeated requests for calls that change a node. Reboots the first control
 * plane.
 */
export function faultsConformance(subject: () => Subject): void {
  describe('Talos API calls through a lossy proxy', PATIENT, () => {
    let proxy: LossyProxy;
    let distant: TalosMachine;

    beforeAll(async () => {
      const { first, target } = subject();
      proxy = await lossyProxy({ host: first.address, port: 50_000 });
      distant = createTalosMachine({
        name: first.name,
        address: '127.0.0.1',
        port: proxy.port,
        servername: first.address,
        trust: [target.bundle.talos.certificate],
        credentials: target.credentials,
      });
    });

    afterAll(() => {
      distant.close();
      proxy.close();
    });

    const active = async () => await subject().first.configuration('active');
    const back = async (before: string) => {
      const { first } = subject();
      await until(
        `${first.name} has another boot ID`,
        600_000,
        async () => (await first.bootId({ fresh: true })) !== before,
      );
      await podsReady(first);
    };

    it('a call succeeds as usual if no fault is injected', async () => {
      proxy.fault = 'none';

      expect((await distant.version({ fresh: true })).rbac).toBe(true);
    });

    it('an apply whose reply is lost has an unknown outcome, takes effect, and is safe to repeat', async () => {
      const before = await active();
      const config = Secret.of('machine-config', `# lost reply\n${before.config.expose()}`);
      proxy.fault = 'lose-reply';

      const error = await failureOf(distant.apply({ config, mode: 'NO_REBOOT' }));

      expect(error).toMatchObject({ kind: 'interrupted', outcome: 'unknown' });
      await until('the configuration is there', 60_000, async () => (await active()).config.equals(config));
      await subject().first.apply({ config, mode: 'NO_REBOOT' });
      expect((await active()).config.equals(config)).toBe(true);
      await subject().first.apply({ config: before.config, mode: 'NO_REBOOT' });
    });

    it('an apply whose request is dropped has an unknown outcome and no effect', async () => {
      const before = await active();
      const config = Secret.of('machine-config', `# dropped\n${before.config.expose()}`);
      proxy.fault = 'drop-request';

      const error = await failureOf(distant.apply({ config, mode: 'NO_REBOOT' }));

      expect(error).toMatchObject({ kind: 'interrupted', outcome: 'unknown' });
      await sleep(2_000);
      expect(await active()).toEqual(before);
    });

    it('a reboot whose request is dropped has an unknown outcome and does not happen', async () => {
      const before = await subject().first.bootId();
      proxy.fault = 'drop-request';

      const error = await failureOf(distant.reboot('DEFAULT'));

      expect(error).toMatchObject({ kind: 'interrupted', outcome: 'unknown' });
      await sleep(15_000);
      expect(await subject().first.bootId({ fresh: true })).toBe(before);
    });

    it('a reboot whose reply is lost has an unknown outcome and does happen', async () => {
      const before = await subject().first.bootId();
      proxy.fault = 'lose-reply';

      const error = await failureOf(distant.reboot('DEFAULT'));

      expect(error).toMatchObject({ kind: 'interrupted', outcome: 'unknown' });
      await back(before);
    });
  });

  describe('a reboot', PATIENT, () => {
    it('happens once if requested twice, activates the staged config and resets resource versions', async () => {
      const { first } = subject();
      const before = await first.bootId();
      const { config, version } = await first.configuration('active');
      const staged = Secret.of('machine-config', `# staged\n${config.expose()}`);
      await first.apply({ config: staged, mode: 'STAGED' });

      const one = await first.reboot('DEFAULT');
      const two = await first.reboot('DEFAULT').catch((error: unknown) => error);

      // The second request gets its own actor ID, or the first reboot interrupts it. It never causes a second reboot.
      if (!isTalosError(two)) expect(two).not.toEqual(one);
      await until('it is back', 600_000, async () => (await first.bootId({ fresh: true })) !== before);
      const after = await first.bootId();
      await until('the staged configuration is active', 120_000, async () =>
        (await first.configuration('active')).config.equals(staged),
      );
      expect((await first.configuration('active')).version).toBeLessThanOrEqual(version);
      // After a boot there is no persistent config resource until the next apply.
      expect(await persistent(first)).toBeUndefined();
      await podsReady(first);
      await first.apply({ config, mode: 'NO_REBOOT' });
      // Wait for the node to settle, because it keeps changing for a while after a boot, especially its kubelet.
      await atRest(first, PKI_KINDS, 20_000);
      expect(await first.bootId({ fresh: true })).toBe(after);
    });
  });
}
