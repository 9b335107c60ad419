import { readFile } from 'node:fs/promises';

/** Returns the names of the events in a server's log file, in order, across all its restarts. */
export async function eventsOf(logFile: string): Promise<string[]> {
  const lines = (await readFile(logFile, 'utf8')).split('\n');
  return lines.flatMap((line) => {
    try {
      const { event } = JSON.parse(line) as { event?: unknown };
      return typeof event === 'string' ? [event] : [];
    } catch {
      // Skip lines that are not JSON, such as the messages that Node.js prints when it crashes.
      return [];
    }
  });
}

/** Counts the occurrences of an event in a server's log file. */
export async function countEvents(logFile: string, name: string): Promise<number> {
  return (await eventsOf(logFile)).filter((event) => event === name).length;
}
