import { servesUntimely } from '../../../internal/simulator/hardware.ts';
import type { SimMachine } from '../../../internal/simulator/machine.ts';
import type { Mint } from '../../../internal/simulator/mint.ts';
import type { World } from '../../../internal/simulator/world.ts';
import type { Certificate } from '../../../pkg/pki/index.ts';
import type { TalosErrorKind } from '../../../pkg/talos/index.ts';

/** Why a handshake with apid fails although each side trusts the other's CA: each judges dates by its own clock. */
export function refusalForTime(
  { clock, mint }: World<Mint>,
  machine: SimMachine,
  client: Certificate,
): { readonly kind: TalosErrorKind; readonly detail: string } | undefined {
  const elapsed = clock.monotonic();
  // Leaves of the stock are not signed anew when the wall clock jumps, so they are judged by a time that does not.
  const now = mint.startsAt + elapsed;
  if (elapsed < machine.apiValidFrom) return { kind: 'untrusted-server', detail: 'certificate is not yet valid' };
  if (now >= mint.leaf(machine.api.issuer).certificate.notAfter || servesUntimely(machine, clock.now()))
    return { kind: 'untrusted-server', detail: 'certificate has expired' };
  const there = now + machine.clockAheadMs;
  if (there >= client.notBefore && there < client.notAfter) return undefined;
  // Go has one alert for both ends of a validity.
  return { kind: 'untrusted-client', detail: 'remote error: tls: expired certificate' };
}
