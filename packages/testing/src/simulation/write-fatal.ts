import fs from 'node:fs';

/** Taken before its replacement is installed, which would write to the trace. */
const { writeSync } = fs;

/** Writes to the real stderr, also from inside a simulated process. */
export const writeFatal = (line: string): void => void writeSync(2, `${line}\n`);
