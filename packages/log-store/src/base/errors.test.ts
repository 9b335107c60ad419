import { expect, test } from 'vitest';
import { diskError } from './errors.ts';

test.for([
  ['EIO', 'check the disk and its mount'],
  ['EACCES', "let the server's user write"],
  ['EFBIG', 'ulimit -f'],
])('the advice after %s names its cause', ([code, advice]) => {
  const error = diskError('writing the log', Object.assign(new Error('failed'), { code }));
  expect(error).toMatchObject({ code: 'DISK_FAILED' });
  expect(error.message).toContain(advice);
});
