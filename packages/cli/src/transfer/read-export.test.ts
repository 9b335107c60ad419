import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { readExport } from './read-export.ts';
import { exportText } from './write-export.ts';

async function read(input: string | Buffer, chunkBytes = 65_536) {
  const bytes = Buffer.from(input);
  const chunks: Uint8Array[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) chunks.push(bytes.subarray(at, at + chunkBytes));
  using tree = await readExport(Readable.from(chunks), { name: 'f.json', root: '/app', valueBytesMax: 100 });
  return [...tree].map(({ path, data }) => ({ path, data }));
}

const ENTRIES = [
  { path: '', data: null },
  { path: '/a', data: Buffer.from('') },
  { path: '/a/é', data: Buffer.from('\ufeff{"x": [1, "😀"]}\r\né\ufeff\u009b\x1b') },
  { path: '/a-b', data: Buffer.from([0xff, 0]) },
];
const TEXT = [...exportText(ENTRIES)].join('');
const withLine = (line: string): string => `{"format": "zkl-export/1", "znodes": [\n  ${line}\n]}\n`;

test('an export has one line per znode, and escapes what a terminal would interpret', () => {
  expect(TEXT).toBe(String.raw`{"format": "zkl-export/1", "znodes": [
  {"path": ".", "value": null},
  {"path": "a", "value": ""},
  {"path": "a/é", "value": "\ufeff{\"x\": [1, \"😀\"]}\r\né\ufeff\u009b\u001b"},
  {"path": "a-b", "valueBase64": "/wA="}
]}
`);
});

const { format, znodes } = JSON.parse(TEXT) as { format: string; znodes: unknown[] };
test.each([
  ['unchanged', TEXT],
  ['with a byte-order mark and CRLF', `\ufeff${TEXT.replaceAll('\n', '\r\n')}`],
  ['as UTF-16', Buffer.from(`\ufeff${TEXT}`, 'utf16le')],
  ['as UTF-16, big-endian', Buffer.from(`\ufeff${TEXT}`, 'utf16le').swap16()],
  ['on one line', JSON.stringify({ format, znodes })],
  [
    'reordered, with other fields',
    JSON.stringify({ znodes: [...znodes].reverse(), x: [{ y: 1 }], format }, null, '\t'),
  ],
])('an export reads the same %s, in chunks of any size', async (_, input) => {
  for (const chunkBytes of [1, 5, 65_536]) expect(await read(input, chunkBytes)).toEqual(ENTRIES);
});

test('omitted parents are added without data', async () => {
  const entries = await read(withLine('{"path": "a/b/c", "value": null}, {"path": "a/d/e", "value": null}'));
  expect(entries.filter(({ data }) => data === undefined).map(({ path }) => path)).toEqual(['', '/a', '/a/b', '/a/d']);
});

test('every truncated export is rejected', async () => {
  const bytes = Buffer.from(TEXT.trimEnd());
  for (let length = 0; length < bytes.length; length++)
    await expect(read(bytes.subarray(0, length))).rejects.toMatchObject({ code: 'INVALID_INPUT' });
});

test.each([
  ['', '1, column 1: the input is empty'],
  ['[]', '1, column 1: this is not an export'],
  ['{"ok": "no"\n}', '2, column 1: this is not an export'],
  ['{"format": "zkl-export/2"}', '1, column 12: unknown format'],
  [TEXT + TEXT, '7, column 1: invalid JSON: unexpected characters'],
  [withLine('{"path": "a", "value": "x"},'), '3, column 1: invalid JSON'],
  [withLine('{"path": "a", "value": "x}') + 'more', '2, column 26: invalid JSON: the string is not closed'],
  [withLine('{"path": "a", value: "x"}'), '2, column 17: invalid JSON: expected an object key'],
  [withLine('{"path": "a", "value": 5}'), '2, column 26: "value" must be a string or null'],
  [withLine('{"path": "a", "value": {}}'), '2, column 26: "value" must be a string or null'],
  [withLine('{"path": "a", "vaule": "x"}'), '2, column 17: unknown field "vaule"'],
  [withLine('{"path": "a", "path": "b"}'), '2, column 17: "path" is given twice'],
  [withLine('{"path": "a"}'), '2, column 3: a znode needs exactly one of'],
  [withLine('{"path": "/a", "value": ""}'), '2, column 3: the path "/a" must be relative'],
  [withLine('{"path": "../a", "value": ""}'), '2, column 3: the path "../a" has the segment ..'],
  [withLine('{"path": "a", "valueBase64": "a!b"}'), '2, column 3: "valueBase64" is not valid'],
  [withLine('{"path": "a", "value": "\\ud800"}'), '2, column 3: "value" has an unpaired surrogate'],
  [withLine(`{"path": "a", "value": "${'x'.repeat(101)}"}`), '2, column 3: the value of "a" has 101 bytes'],
  [withLine('{"path": "a", "value": "", "ttlMs": 0}'), '2, column 39: "ttlMs" must be an integer'],
  [
    withLine('{"path": "a", "value": ""},\n{"path": "a", "value": ""}'),
    '3, column 1: the path "a" is already on line 2',
  ],
  [Buffer.from(withLine('{"path": "a", "value": "é"}'), 'latin1'), '2, column 27: the text is neither UTF-8'],
])('the error for invalid input %# names its line and column', async (input, message) => {
  await expect(read(input)).rejects.toThrow(`f.json, line ${message}`);
});

test('the error for a no-break space names it', async () => {
  await expect(read(withLine('{"path":\u00a0"a", "value": ""}'))).rejects.toThrow('line 2 contains a no-break space');
});
