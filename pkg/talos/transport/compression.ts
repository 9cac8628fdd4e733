import { CallCredentials, type CallOptions, Metadata } from '@grpc/grpc-js';

/**
 * The calls whose replies are worth compressing: resources, which include the machine config, and service logs.
 * Snapshots hold encrypted data in small messages, and Talos compresses a copied file itself.
 */
const COMPRESSED: ReadonlySet<string> = new Set(['/cosi.resource.State/Get', '/machine.MachineService/Logs']);

/**
 * Talos, since 1.7, replies in the encoding that a call names, even if the request itself is not compressed. grpc-js
 * sets that header only for a whole channel and removes it from a call's metadata, but keeps what credentials add.
 */
const ASK_FOR_GZIP = CallCredentials.createFromMetadataGenerator((_call, done) => {
  const metadata = new Metadata();
  metadata.set('grpc-encoding', 'gzip');
  done(null, metadata);
});

/** The options with which a call of this method asks for a compressed reply, if that saves traffic. */
export function compressionFor(path: string): CallOptions {
  return COMPRESSED.has(path) ? { credentials: ASK_FOR_GZIP } : {};
}
