import { liveValue, type Client, type LiveValue } from '@zkl/client-sdk';
import { z } from 'zod';

export const Flags = z.object({
  /** How far below zero a balance may go, in cents. */
  overdraft: z.int32().nonnegative(),
  /** What each run of the schedule charges each account, in cents. */
  fee: z.int32().nonnegative(),
});
export type Flags = z.infer<typeof Flags>;

export function followFlags(client: Client): Promise<LiveValue<Flags>> {
  return liveValue(client, '/accounts/flags', {
    schema: Flags,
    default: { overdraft: 0, fee: 0 },
  });
}
