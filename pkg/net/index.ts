export { type Address, isAddress, joinAddress, splitAddress } from './address.ts';
export { type Destination, dial, firstHop, tunnel } from './dial.ts';
export { ProxyError, parseProxy, proxyFromEnvironment, withoutLogin } from './proxy.ts';
