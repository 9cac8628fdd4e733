import { CA_TARGETS } from '../../../../api/v1alpha1/index.ts';
import { RECORD_DOCUMENTS } from '../../../../internal/store/index.ts';
import type { Transmission } from '../../ports/wire.ts';
import type { Check, Scene } from './scene.ts';

/** A join token, or a key in base64. A fingerprint, which is hexadecimal, is neither. */
const SECRET = /\b[a-z0-9]{6}\.[a-z0-9]{16}\b|(?<![\w+/-])(?![0-9a-f]{64}\b)[\w+/-]{43,}=*/g;
const JWT = /\beyJ[\w-]+\.[\w-]+\.[\w-]+/;

/** After a leak, no byte that Ichor sends carries a new secret to an address that the user did not confirm. */
export function confirmedOnly(): Check {
  let atStart: readonly string[] | undefined;
  let scene: Scene;
  let broken: string | undefined;

  function inspect({ hosts, call, content }: Transmission): void {
    const { world, store } = scene;
    // The user may have approved a node since the last check.
    const { nodes = [] } = store.operations.get(scene.latest.metadata.name)?.spec.rotation ?? {};
    const approved = nodes.map(({ name, address }) => address ?? world.find(name)?.address);
    const stranger = hosts.find((host) => !atStart?.includes(host) && !approved.includes(host));
    if (stranger === undefined || broken !== undefined) return;
    const text = content();
    if (JWT.test(text) || newSecrets(scene).some((secret) => text.includes(secret)))
      broken = `${call} carried a new secret to ${world.at(stranger)?.name ?? stranger}, which nobody confirmed`;
  }

  return {
    property: 'O2 new secrets go only to confirmed nodes',
    check(moment) {
      const { world, latest: operation, log } = moment;
      if (operation.spec.rotation?.compromised !== true) return broken;
      scene = moment;
      log.onSend = inspect;
      if (atStart === undefined || operation.status.stage === 'Pending') {
        const { rotation, excludeNodes = [] } = operation.spec;
        const present = world.machines().filter(({ name }) => !excludeNodes.includes(name));
        atStart = rotation.nodes === undefined ? present.map(({ address }) => address) : [];
      }
      return broken;
    },
    end: () => broken,
  };
}

/** The new secrets of the rotation, in the encodings in which they would appear in a config or a request. */
function newSecrets({ world, store }: Scene): string[] {
  const { trustdToken, bootstrapToken, clusterId, clusterSecret } = world.bundle;
  const old = [clusterId, ...[trustdToken, bootstrapToken, clusterSecret].map((each) => each.expose())];
  const stored = RECORD_DOCUMENTS.flatMap((name) => store.texts.get(name)?.match(SECRET) ?? []);
  const pems = CA_TARGETS.map((target) => world.mint.ca(target, 1).key.expose());
  return [
    ...stored.filter((each) => !old.includes(each)),
    ...pems.flatMap((pem) => [pem.split('\n').at(-3) ?? pem, Buffer.from(pem).toString('base64')]),
  ];
}
