import { decodeRecord, encodeRecord, recordBytesAt } from '@zkl/log-store';
import type { Random } from '@zkl/testing/virtual-time';
import type { NodeServer } from './server.ts';

const SLOT_BYTES = 64;
const SECOND_SLOT_AT = 4_096;

/** Flips bits in the written part of a random log, snapshot or hard state file. */
export function corruptSomeFile(server: NodeServer, random: Random): void {
  const { disk } = server;
  if (server.context.settings.plantedBugs.has('store-skips-checksums')) return corruptWithValidChecksum(server, random);
  const kinds = random.shuffled(['log', 'log', 'snapshot', 'hard-state'] as const);
  for (const kind of kinds) {
    const files = disk.files(kind);
    if (files.length === 0) continue;
    const path = random.pick(files);
    const used = usedBytes(disk.device.contents(path));
    if (used === 0) continue;
    const count = random.pick([1, 1, 8, 64]);
    const start = random.below(used);
    server.log(`${count} bytes of ${path} rot, from ${start} on`);
    for (let i = 0; i < count; i++) disk.device.flipBit(path, start + i, random.below(8));
    return;
  }
}

/** Destroys the stored epochs: corrupts both slots of the hard state file, or deletes it. */
export function corruptHardState(server: NodeServer, random: Random): void {
  const { disk } = server;
  const [path] = disk.files('hard-state');
  if (path === undefined) return;
  if (random.chance(0.3)) {
    server.log('its hard state is gone');
    return disk.device.plant(path, undefined);
  }
  server.log('both slots of its hard state rot');
  for (const at of [0, SECOND_SLOT_AT]) disk.device.flipBit(path, at + random.below(SLOT_BYTES), random.below(8));
}

function usedBytes(contents: Uint8Array): number {
  return contents.findLastIndex((byte) => byte !== 0) + 1;
}

/** Imitates a store without checksums: corrupts a record's payload, and repairs its checksum. */
function corruptWithValidChecksum({ disk }: NodeServer, random: Random): void {
  for (const path of random.shuffled(disk.files('log'))) {
    const bytes = disk.device.contents(path);
    const found: number[] = [];
    for (let at = 0; at < bytes.byteLength; at += 4) if (recordBytesAt(bytes, at) !== undefined) found.push(at);
    const at = found.length === 0 ? undefined : random.pick(found);
    const block = at === undefined ? undefined : decodeRecord(bytes, at).block;
    if (at === undefined || block === undefined || block.payload.byteLength === 0) continue;
    const payload = block.payload.slice();
    const last = payload.byteLength - 1;
    payload[last] = payload[last]! ^ (1 << random.below(8));
    bytes.set(encodeRecord({ ...block, payload, record: undefined }), at);
    return disk.device.plant(path, bytes);
  }
}
