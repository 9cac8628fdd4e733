/** The first two octets of the loopback addresses that labs use. */
export const LAB_NETWORK = '127.77';

/** Whether these node addresses or Talos endpoints are those of a lab, even one that was imported or registered. */
export function areLabAddresses(addresses: readonly string[]): boolean {
  return addresses.length > 0 && addresses.every((address) => address.startsWith(`${LAB_NETWORK}.`));
}
