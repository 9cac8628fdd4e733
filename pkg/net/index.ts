export { type Address, isAddress, joinAddress, splitAddress } from './address.ts';
export { type Destination, dial, firstHop, tunnel } from './dial.ts';
export { ProxyError, type ProxySetting, parseProxy, proxyFromEnvironment, proxyNote, withoutLogin } from './proxy.ts';
export { isProxyFault, withProxyAdvice } from './proxy-advice.ts';
export { retryUnsent, secured, watchUnsent } from './secured.ts';
export { NO_CERTIFICATE_SENT, type WatchedSocket, watchCertificate } from './sent-certificate.ts';
