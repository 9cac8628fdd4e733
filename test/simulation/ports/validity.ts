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
  // The cached certificates are not reissued when the wall clock jumps, so their dates are checked against elapsed
  // time.
  const now = mint.startsAt + elapsed;
  if (elapsed < machine.apiValidFrom) return { kind: 'untrusted-server', detail: 'certificate is not yet valid' };
  if (now >= mint.leaf(machine.api.issuer).certificate.notAfter || servesUntimely(machine, clock.now()))
    return { kind: 'untrusted-server', detail: 'certificate has expired' };
  const there = now + machine.clockAheadMs;
  if (there >= client.notBefore && there < client.notAfter) return undefined;
  // Go sends the same TLS alert for an expired certificate and for one that is not yet valid.
  return { kind: 'untrusted-client', detail: 'remote error: tls: expired certificate' };
}
