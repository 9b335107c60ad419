import type { Delivery, Host } from './host.js';

const AT_ONCE: Delivery = {
  maySend: true,
  wait: (task) => task(),
  onEncoded: () => undefined,
  onSent: () => undefined,
};

export function deliveryOf(host: Pick<Host, 'delivery'>): Delivery {
  return host.delivery ?? AT_ONCE;
}
