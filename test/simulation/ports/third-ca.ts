import { parseCertificates } from '../../../pkg/pki/index.ts';

/** A Kubernetes CA of the owner's. It is none of the nine secrets, and no store has it. */
export const [THIRD_CA] = parseCertificates(`-----BEGIN CERTIFICATE-----
MIIBUzCB+aADAgECAgEBMAoGCCqGSM49BAMCMBAxDjAMBgNVBAoMBW93bmVyMCAX
DTAwMDEwMTAwMDAwMFoYDzIwOTkwMTAxMDAwMDAwWjAQMQ4wDAYDVQQKDAVvd25l
cjBZMBMGByqGSM49AgEGCCqGSM49AwEHA0IABBJWWIrorZTWE7bcwaiMfrVttrKk
1bLsZeNHGZxciBFXjf5NJnUTVl3M73mPjgg8NMgfvvHKb3kwUWO8aEvIwwujQjBA
MA8GA1UdEwEB/wQFMAMBAf8wDgYDVR0PAQH/BAQDAgIEMB0GA1UdDgQWBBTmb+al
77hQ7+0fcg0A29qDYrquYjAKBggqhkjOPQQDAgNJADBGAiEAqjT5+6m+9arcZl5M
Q5BVbe9Er8KTDFFgk/qqN4sx4xoCIQDolirAqqJr1im25sXnc5brCkD84229td/+
8Kkc1b1ZgQ==
-----END CERTIFICATE-----
`);

/** A config that also accepts {@link THIRD_CA}. */
export function withThirdCa(config: string): string {
  const { pem } = THIRD_CA;
  if (!config.includes('kind: KubeAPIServerCAConfig'))
    return config.replace(/^cluster:\n/m, `$&    acceptedCAs:\n        - crt: ${btoa(pem)}\n`);
  const listed = `acceptedCAs:\n    - |\n${pem.replaceAll(/^(?=.)/gm, '        ')}`;
  return config.replace(/(kind: KubeAPIServerCAConfig\n)((?:(?!---)[^\n]*\n)*)/, (_all, kind, rest) =>
    rest.includes('acceptedCAs:\n') ? kind + rest.replace('acceptedCAs:\n', listed) : kind + listed + rest,
  );
}
