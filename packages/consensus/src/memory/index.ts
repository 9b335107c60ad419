export { LoopbackNetwork } from './loopback-network.ts';
export { MemoryLogStore, type MemoryLogStoreOptions } from './memory-log-store.ts';
