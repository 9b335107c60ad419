import { z } from 'zod';
import { boolean } from './option-kinds.ts';

/** Options of the ZooKeeper protocol. */
export const zookeeperSchema = z.strictObject({
  enabled: boolean(false, 'Serve ZooKeeper clients on the same port. Set it on every server.'),
});
