/**
 * What stands before the name of a cluster where DNS tells its servers: the service and its
 * protocol.
 */
const SERVICE = '_zkl._tcp.';

/** What stands before such a name where people write it. */
const SCHEME = /^zkls?\+srv:\/\//i;

/** A name of DNS. */
const NAME = /^(?=.{1,240}$)[\w-]+(\.[\w-]+)*\.?$/;

/** Whether a host is no machine, but a name under which DNS tells the servers of a cluster. */
export function isServiceName(host: string): boolean {
  return host.startsWith(SERVICE);
}

/** The name of the cluster, for a host that is a service name; any other host as it is. */
export function withoutService(host: string): string {
  return isServiceName(host) ? host.slice(SERVICE.length) : host;
}

/** Whether a text is meant as the name of a cluster: `zkl+srv://name`. */
export function isClusterName(text: string): boolean {
  return SCHEME.test(text);
}

/** Under which name DNS tells the servers of `zkl+srv://name`; undefined when it is malformed. */
export function serviceNameOf(text: string): string | undefined {
  const name = text.replace(SCHEME, '').replace(/\/$/, '');
  return NAME.test(name) ? `${SERVICE}${name.toLowerCase()}` : undefined;
}
