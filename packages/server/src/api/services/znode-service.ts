import type { ServiceImpl } from '@connectrpc/connect';
import type { ZnodeService } from '@zkl/protocol';
import type { UnaryRequests } from './unary-requests.js';
import { znodeReads } from './znode-reads.js';
import { znodeWrites } from './znode-writes.js';

/** Implements ZnodeService, the reads and writes of the znode tree. */
export function znodeService(unary: UnaryRequests): ServiceImpl<typeof ZnodeService> {
  return { ...znodeWrites(unary), ...znodeReads(unary) };
}
