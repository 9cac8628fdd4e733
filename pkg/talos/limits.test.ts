import { afterEach, describe, expect, it } from 'vitest';
import { Data } from '../../proto/generated/talos/common.ts';
import { aTalosServer, type TalosServer, type TalosServerOptions } from '../../test/builders/talos-server.ts';
import { Secret } from '../pki/index.ts';
import { createTalosMachine, type TalosMachine } from './index.ts';

const MIB = 1024 * 1024;
const opened: { close(): void }[] = [];
afterEach(() => {
  for (const item of opened.splice(0).reverse()) item.close();
});

async function aMachine(options: TalosServerOptions = {}): Promise<{ machine: TalosMachine; server: TalosServer }> {
  const server = await aTalosServer(options);
  const machine = createTalosMachine({ name: 'cp1', address: server.address, port: server.port, ...server.identity });
  opened.push(server, machine);
  return { machine, server };
}

describe('the message size limits of the Talos client', () => {
  it('a reply of 8 MB is accepted', async () => {
    const modeDetails = 'x'.repeat(8_000_000);
    const { machine } = await aMachine({
      machine: {
        applyConfiguration: (_c, reply) =>
          reply(null, { messages: [{ metadata: undefined, warnings: [], mode: 2, modeDetails }] }),
      },
    });

    const result = await machine.apply({ config: Secret.of('machine-config', 'a: 1'), mode: 'NO_REBOOT' });

    expect(result.details).toHaveLength(8_000_000);
  });

  it('a reply of 80 MB is refused by its announced length', async () => {
    const warnings = ['x'.repeat(80_000_000)];
    const { machine } = await aMachine({
      machine: {
        applyConfiguration: (_c, reply) =>
          reply(null, { messages: [{ metadata: undefined, warnings, mode: 2, modeDetails: '' }] }),
      },
    });

    await expect(machine.apply({ config: Secret.of('machine-config', 'a: 1'), mode: 'NO_REBOOT' })).rejects.toThrow(
      /^too-large: ApplyConfiguration on cp1: the reply has 800000\d\d bytes, more than the limit of 32 MiB$/,
    );
  });

  it('a request over the limit is refused before anything is sent', async () => {
    const { machine, server } = await aMachine();
    const config = Secret.of('machine-config', 'x'.repeat(33 * MIB));

    await expect(machine.apply({ config, mode: 'NO_REBOOT' })).rejects.toMatchObject({
      kind: 'too-large',
      outcome: 'not-done',
    });
    expect(server.received).toEqual([]);
  });

  it('reading a file stops as soon as it exceeds maxBytes', async () => {
    let sent = 0;
    const { machine } = await aMachine({
      machine: {
        async read(call) {
          while (!call.cancelled && sent < 1000) {
            sent += 1;
            if (!call.write(Data.fromPartial({ bytes: Buffer.alloc(MIB) })))
              await new Promise((r) => call.once('drain', r).once('cancelled', r));
          }
        },
      },
    });

    await expect(machine.readFile('/var/log/big', { maxBytes: 3 * MIB })).rejects.toMatchObject({ kind: 'too-large' });
    expect(sent).toBeLessThan(50);
  });
});
