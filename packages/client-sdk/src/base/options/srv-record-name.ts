/** The service and protocol labels that precede a cluster's name in its SRV records. */
const SERVICE = '_zkl._tcp.';

/** The scheme that marks an SRV name in a connection string. */
const SCHEME = /^zkls?\+srv:\/\//i;

/** A valid DNS name. */
const NAME = /^(?=.{1,240}$)[\w-]+(\.[\w-]+)*\.?$/;

/** Whether a host is the name of SRV records, as opposed to a machine. */
export function isServiceName(host: string): boolean {
  return host.startsWith(SERVICE);
}

/** Removes the service labels from an SRV record name. Other hosts are returned unchanged. */
export function withoutService(host: string): string {
  return isServiceName(host) ? host.slice(SERVICE.length) : host;
}

/** Whether a text has the scheme of `zkl+srv://name`. */
export function isClusterName(text: string): boolean {
  return SCHEME.test(text);
}

/** The SRV record name for `zkl+srv://name`; undefined if the name is malformed. */
export function serviceNameOf(text: string): string | undefined {
  const name = text.replace(SCHEME, '').replace(/\/$/, '');
  return NAME.test(name) ? `${SERVICE}${name.toLowerCase()}` : undefined;
}
