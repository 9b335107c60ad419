/** Renames a file as the SDK's backups do. Their code is large, so it is loaded on demand. */
export async function renameFile(from: string, to: string): Promise<void> {
  await (await import('@zkl/client-sdk/backup')).renameFile(from, to);
}
