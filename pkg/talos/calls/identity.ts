import { GenerateClientConfigurationRequest, MachineServiceService } from '../../../proto/generated/talos/machine.ts';
import { certificatesInUse, parseCertificate, Secret } from '../../pki/index.ts';
import type { TalosMachine } from '../machine.ts';
import { TransportFailure } from '../transport/failure.ts';
import { type CallContext, duration, only } from './context.ts';

/** The call that has the node issue a client certificate. */
export function createIdentityCalls({ invoker, deadlines }: CallContext): Pick<TalosMachine, 'issueClient'> {
  return {
    async issueClient(request, options) {
      const kind = { call: 'GenerateClientConfiguration', deadlineMs: deadlines.readMs };
      const message = GenerateClientConfigurationRequest.fromPartial({
        roles: [...request.roles],
        crtTtl: duration(request.ttlMs),
      });
      const reply = await invoker.unary(MachineServiceService.generateClientConfiguration, message, kind, options);
      const { ca, crt, key } = only(invoker, kind, reply.messages);
      try {
        return {
          trust: certificatesInUse(ca.toString('utf8'), 'issued CA'),
          credentials: {
            certificate: parseCertificate(crt.toString('utf8'), 'issued certificate'),
            key: Secret.of('private-key', key.toString('utf8')),
          },
        };
      } catch {
        // Omit the cause, which could quote key material from the reply.
        const detail = 'the reply has no valid certificate';
        throw invoker.failure(kind, new TransportFailure('malformed', 'not-done', detail));
      }
    },
  };
}
