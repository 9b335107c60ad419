import type { Site } from '../transfer/transfer-site.ts';

/** The `undo` that takes back the last lines of the list, as a script builds it. */
export async function lastLines(site: Site, root: string, count = 1): Promise<string[]> {
  const result = (await site.run(['undo', root, '--dry-run', '--json'])).lines().at(-1)!;
  const lines = (result['lastChanges'] as { at: string; to: string }[]).slice(-count);
  return ['undo', root, '--at', lines[0]!.at, '--to', lines.at(-1)!.to];
}
