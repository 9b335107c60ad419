/**
 * Whether an invalid address has more than schemes, hosts and ports. An error must not quote it
 * then, because it may be the address of another service, with a password or a key.
 */
export function mayHoldSecret(address: string): boolean {
  return /[^\w\s.:,;+-]|:(?!\d{0,6}(?:[\s:,;]|$))/.test(address.replace(/:\/\/|\[[\da-f:.]*\]|\/$/gi, ' '));
}
