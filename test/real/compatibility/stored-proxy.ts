import { it } from 'vitest';
import { forwardProxy } from '../../support/forward-proxy.ts';
import { aLab, CURRENT } from './released-lab.ts';

/** Lets a release store `spec.proxyUrl`, and the current controller and CLI use it. */
export function storedProxy(released: () => string): void {
  it.concurrent('rotates through the spec.proxyUrl that an older release has stored', async ({ expect }) => {
    await using lab = await aLab('--controller');
    using proxy = await forwardProxy();
    const ask = (program: string, line: string) => lab.ask(program, `${line} --kubeconfig management.kubeconfig`);
    const url = `socks5://${proxy.address}`;

    const registered = await ask(
      released(),
      `cluster register prod --talosconfig talosconfig --yes --proxy-url ${url}`,
    );
    expect(registered.code, registered.stderr).toBe(0);
    const rotated = await ask(CURRENT, 'cluster rotate prod --only talos-token --yes --follow');

    expect(rotated.code, rotated.stderr).toBe(0);
    expect(proxy.targets).toContainEqual(expect.stringMatching(/:50001$/));

    const closed = 'socks5://127.0.0.1:1';
    await ask(CURRENT, `cluster register prod --talosconfig talosconfig --yes --proxy-url ${closed}`);
    await expect
      .poll(async () => (await ask(CURRENT, 'cluster status prod')).json.talosCluster.conditions, { interval: 3_000 })
      .toContainEqual(
        expect.objectContaining({ type: 'Ready', message: expect.stringContaining(`${closed} from spec.proxyUrl`) }),
      );
  }, 900_000);
}
