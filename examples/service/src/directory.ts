import { ServiceDirectory, type Client } from '@zkl/client-sdk';
import { z } from 'zod';

const Address = z.object({ url: z.url() });
export type Address = z.infer<typeof Address>;

/** Instances announce themselves here, and callers look them up. */
export function directory(client: Client): ServiceDirectory<Address> {
  return new ServiceDirectory(client, '/services', Address);
}
