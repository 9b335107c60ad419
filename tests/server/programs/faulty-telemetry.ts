/** A telemetry module, which is the one way to run code in a server's child process. */
import { readFileSync } from 'node:fs';
import { trace } from '@opentelemetry/api';
import type { DiskFaultSpec } from '../../robustness/injection/fault-spec.ts';
import { FaultyDisk } from '../../robustness/injection/faulty-disk.ts';

export const tracer = trace.getTracer('test');

const directory = process.env['FAULTY_DIRECTORY']!;
const disk = new FaultyDisk(directory);
disk.install();
process.on('SIGUSR2', () => (disk.spec = JSON.parse(readFileSync(`${directory}.json`, 'utf8')) as DiskFaultSpec));
