import type { MemberList, ServerId } from '@zkl/consensus';
import { FileLogStore, MemoryDisk } from '@zkl/log-store';
import { bootstrapRestoredData, resolveOptions } from '@zkl/server/testing';
import type { ZnodeStateMachine } from '@zkl/state-machine';
import type { Random } from '../shared/random.js';
import type { WorldSettings } from './settings.js';
import { sharedOptions } from './shared-options.js';

export async function restoredDisk(_: any): Promise<{disk: MemoryDisk; memberList: MemberList|undefined}> { throw new Error('x'); }
export async function* oneByOne(chunks: Iterable<Uint8Array>): AsyncIterable<Uint8Array> {
  for (const chunk of chunks) yield await Promise.resolve(chunk);
}
