import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { resolvedKey } from './aliases.ts';
import { describeOptions } from './describe-options.ts';
import { loadOptions } from './load-options.ts';

let folder = '';
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'zkl-options-'));
});
afterAll(() => rmSync(folder, { recursive: true, force: true }));

function fileOf(name: string, content: string | Uint8Array): string {
  const file = join(folder, name);
  writeFileSync(file, content);
  return file;
}

const none = { flags: new Map<string, string | boolean>(), environment: {}, file: undefined };

describe('loadOptions', () => {
  it.each([
    ['ZKL_PROT', 'ZKL_PORT'],
    ['ZKL_MEMBER', 'ZKL_MEMBERS'],
    ['ZKL_MEMBBERS', 'ZKL_MEMBERS'],
    ['ZKL_members', 'ZKL_MEMBERS'],
    ['ZKL_DATADIR', 'ZKL_DATA_DIR'],
    ['ZKL_PEER_SEKRIT', 'ZKL_PEER_SECRET'],
    ['ZKL_CLUSTER_MEMBERS', 'ZKL_MEMBERS'],
    ['ZKL_AUTH_POLICY', 'ZKL_AUTH_POLICY_FILE'],
    ['ZKL_VALUE_BYTES_MAX', 'ZKL_LIMITS_VALUE_BYTES_MAX'],
    ['ZKL_CONFIG_FILE', 'ZKL_CONFIG'],
  ])('refuses the variable %s without showing its value, and suggests %s', (name, meant) => {
    const load = () => loadOptions({ ...none, environment: { [name]: 'secret' } });
    expect(load).toThrow(new RegExp(`^${name}: there is no such option. Did you mean ${meant}\\?`));
  });

  it('starts with the variables of other programs, and with those that zkl gives a command', () => {
    const own = 'ATTEMPT EVENT FENCING_TOKEN LAST_SUCCESS_AT PATH SCHEDULED_AT SEED VALUE VERSION ZXID';
    const names = `${own} IMAGE ROOT`.split(' ').map((name) => `ZKL_${name}`);
    const environment = Object.fromEntries([...names, 'ZKL_ENDPOINTS', 'ZKL', 'PORT'].map((name) => [name, '1']));
    expect(loadOptions({ ...none, environment }).unknownVariables).toEqual(names);
  });

  it.each([
    [{ ZKL_SERVER_ID: '1' }, /^serverId = 1 \(from ZKL_SERVER_ID\).*cluster of its own.*remove serverId$/],
    [{ ZKL_SERVER_ID: '1', ZKL_MEMBERS: '', ZKL_JOIN: '' }, /^serverId = 1 .*cluster of its own/],
    [{ ZKL_SERVER_ID: '2', ZKL_ADVERTISE: 'db2:7001' }, /cluster of its own.*set members to 2=db2:7001$/m],
    [{ ZKL_SERVER_ID: '', ZKL_MEMBERS: ' ' }, /^members = "" \(from ZKL_MEMBERS\).*cluster of its own/],
  ])('refuses to form a cluster of its own with %j', (environment, message) => {
    expect(() => loadOptions({ ...none, environment })).toThrow(message);
  });

  it.each([
    ['members', '2=127.0.0.1:7002'],
    ['join', '127.0.0.1:7002'],
  ])('accepts an id and an empty ZKL_MEMBERS if %s is set elsewhere', (key, value) => {
    const environment = { ZKL_SERVER_ID: '2', ZKL_MEMBERS: '', ZKL_PEER_SECRET: 'x'.repeat(32) };
    const file = fileOf('member.yaml', `${key}: ${value}`);
    expect(loadOptions({ ...none, environment, file }).options.serverId).toBe(2);
  });

  it('takes each secret from a file, too', () => {
    const files = describeOptions().flatMap(({ key, secret }) => (secret ? `${key}File` : []));
    expect(files).toContain('peerSecretFile');
    expect(describeOptions().map(({ key }) => key)).toEqual(expect.arrayContaining(files));
  });

  it('prefers flags to the environment, that to the file, and that to the default', () => {
    const file = fileOf(
      'a.yaml',
      'port: 1\nclusterId: file\ndataFolder: file\nlimits:\n  valueBytesMax: 1000\n  blockBytesMax: 8192\n',
    );
    const { options, origins } = loadOptions({
      flags: new Map([['port', '3']]),
      environment: { ZKL_PORT: '2', ZKL_CLUSTER_ID: 'environment', ZKL_LIMITS_VALUE_BYTES_MAX: '2_000' },
      file,
    });
    expect(options).toMatchObject({ port: 3, clusterId: 'environment', dataFolder: 'file', serverId: 1 });
    expect(options.limits).toMatchObject({ valueBytesMax: 2000, blockBytesMax: 8192 });
    expect(Object.fromEntries(origins)).toEqual({
      port: '--port',
      clusterId: 'ZKL_CLUSTER_ID',
      dataFolder: file,
      'limits.valueBytesMax': 'ZKL_LIMITS_VALUE_BYTES_MAX',
      'limits.blockBytesMax': file,
    });
  });

  it.each([
    ['an alias of nothing', 'a: *b\n', 'Unresolved alias'],
    [
      'an alias of aliases',
      'a: &a [x]\nb: &b [*a,*a,*a,*a,*a,*a,*a,*a,*a,*a]\nc: &c [*b,*b,*b,*b,*b,*b,*b,*b,*b,*b]\nd: [*c,*c]\n',
      'alias',
    ],
    ['an alias of itself', 'members: &a [*a]\n', 'alias inside a value with an anchor'],
    ['too many aliases', `a: &a x\nb: [${'*a,'.repeat(101)}]\n`, 'alias count'],
    ['deep lists', `limits:\n  ${'- '.repeat(100_000)}x\nport: 1\n`, 'more than 100 levels of nesting at line 2'],
    ['a long list', `join: [${'a,'.repeat(10_000)}]\n`, 'more than 20000 YAML tokens at line 1'],
    ['a second document', 'port: 1\n---\nport: 2\n', 'second YAML document at line 2'],
    ['a number for a group', 'limits: 5\n', 'limits'],
    ['a group with a prototype', 'limits: { "__proto__": { valueBytesMax: 1 } }\n', '__proto__'],
    ['a prototype', '"__proto__": { port: 1 }\n', '__proto__'],
  ])('names what is wrong with a file that holds %s', (name, content, problem) => {
    const file = fileOf(`${name.replaceAll(' ', '-')}.yaml`, content);
    const environment = { ZKL_LIMITS_VALUE_BYTES_MAX: '2000' };
    expect(() => loadOptions({ ...none, environment, file })).toThrow(
      expect.objectContaining({ code: 'CONFIGURATION', message: expect.stringContaining(problem) as string }),
    );
  });

  it('reads every option from a flag and from the environment alike', { tags: 'slow' }, () => {
    const samples: Record<string, string> = {
      members: '1=127.0.0.1:7001',
      peerSecret: '0123456789abcdef',
      join: '127.0.0.1:7002,127.0.0.1:7003',
      advertise: '127.0.0.4:7001',
      host: '::1',
      'tls.peers': 'off',
      'tls.clientCertificates': 'none',
      adminAddress: '127.0.0.1:7070',
      'limits.dataBytesMax': '1048576',
      'limits.requestBytesInFlightMax': '8388608',
      'limits.pendingBytesMax': '8388608',
      'limits.historyBytesMax': '8388608',
    };
    for (const option of describeOptions()) {
      const sample =
        samples[option.key] ??
        (option.kind === 'integer' ? option.fallback.replace(/\D.*/, '') || '5' : option.fallback);
      // Those for signed tokens go only with all others of their group.
      const given = option.key.startsWith('auth.jw')
        ? describeOptions().filter(({ key }) => key.startsWith('auth.'))
        : describeOptions().filter(
            ({ key }) =>
              key === option.key ||
              (option.key === 'serverId' && key === 'members') ||
              (option.key === 'join' && key === 'peerSecret'),
          );
      const textOf = (key: string) => (key === 'members' ? samples[key]! : sample);
      const fromFlag = loadOptions({ ...none, flags: new Map(given.map(({ key }) => [key, textOf(key)])) });
      const environment = Object.fromEntries(given.map((one) => [one.environment, textOf(one.key)]));
      const fromVariable = loadOptions({ ...none, environment });
      expect(fromVariable.options, option.key).toEqual(fromFlag.options);
      expect([...fromFlag.origins], option.key).toEqual(given.map(({ key, flag }) => [resolvedKey(key), flag]));
    }
  });

  it('reads JSON and YAML, and the file that ZKL_CONFIG names', () => {
    const json = fileOf('b.json', '{"members": {"1": "127.0.0.1:7001", "2": "127.0.0.1:7002"}, "serverId": 2}');
    expect(loadOptions({ ...none, file: json }).options).toMatchObject({ serverId: 2, port: 7002 });
    expect(loadOptions({ ...none, environment: { ZKL_CONFIG: json } }).options.serverId).toBe(2);
  });

  it.each([
    ['members.json', '{"members": {"1": "a:1", "1": "b:2"}}', /Map keys must be unique/],
    ['members.yaml', 'members:\n  1: a:1\n  1: b:2\n', /Map keys must be unique/],
    ['broken.yaml', 'port: [1, 2', /is neither YAML nor JSON/],
    [
      'no-break.yaml',
      'port: 1\nclusterId:\u00a0a\n',
      /^[^\n]*at line 2, column 1; line 2 contains a no-break space.*plain space$/,
    ],
    ['fence.json', '```json\n{"port": 1}\n```\n', /at line 1, column 1/],
    ['indent.yaml', 'limits:\n\u00a0\u00a0valueBytesMax: 9\n', /; line 2 contains a no-break space/],
    ['one-line.yaml', 'port:\u00a01\n', /; line 1 contains a no-break space/],
    ['header.yaml', 'clusterId: |hunter2\n', /^(?!.*hunter2).*is neither YAML nor JSON/],
    ['alias.yaml', 'clusterId: *hunter2\n', /^(?!.*hunter2).*Unresolved alias/],
    ['list.yaml', '- 1\n- 2\n', /does not contain a map of options/],
    ['unknown.yaml', 'prot: 1\n', /prot \(from .*unknown\.yaml\): there is no such option/],
    ['group.yaml', 'limits:\n  prot: 1\n', /limits\.prot \(from .*group\.yaml\): there is no such option/],
    ['limits.yaml', 'limits: 7\n', /limits = 7/],
    [
      'type.yaml',
      'port: "http"\n',
      /port = "http" \(from .*type\.yaml\): invalid value; allowed: an integer, 0 \.\. 65,535/,
    ],
    ['null.yaml', 'dataFolder:\n', /dataFolder = null \(from .*null\.yaml\): invalid value; allowed: a path/],
    ['code-page.yaml', Buffer.from('port: 1\ndataFolder: M\xfcnchen\n', 'latin1'), /line 2 is not UTF-8/],
    ['utf16-without-mark.yaml', Buffer.from('port: 1\n', 'utf16le'), /UTF-16 without a byte order mark/],
    ['proto.json', '{"__proto__": {"port": 1}}', /__proto__.*there is no such option/],
  ])('says what is wrong with %s', (name, content, expected) => {
    expect(() => loadOptions({ ...none, file: fileOf(name, content) })).toThrowError(expected);
  });

  const saved = 'clusterId: zürich\r\nmembers:\r\n  1: 127.0.0.1:7001\r\nlimits:\r\n  valueBytesMax: 4096\r\n';
  it.each([
    ['UTF-8 with a mark', Buffer.from(`\ufeff${saved}`)],
    ['UTF-16LE', Buffer.from(`\ufeff${saved}`, 'utf16le')],
    ['UTF-16BE', Buffer.from(`\ufeff${saved}`, 'utf16le').swap16()],
    ['lines that end with CR', Buffer.from(saved.replaceAll('\n', ''))],
  ])('reads a file that was saved as %s', (name, content) => {
    const file = fileOf(`saved as ${name}.yaml`, Buffer.from(content));
    // The umlaut comes through, and is named as what is not allowed in an id.
    expect(() => loadOptions({ ...none, file })).toThrowError('clusterId = "zürich"');
    const flags = new Map([['clusterId', 'zurich']]);
    expect(loadOptions({ ...none, flags, file }).options).toMatchObject({
      port: 7001,
      limits: { valueBytesMax: 4096 },
    });
  });

  it('takes values with and without quotes, and names made of digits as they are written', () => {
    const file = fileOf(
      'quotes.yaml',
      'port: "7002"\nmetrics: "false"\nclusterId: 1.10\npeerSecret: 00123456789012345678901234\n' +
        'corsAllowedOrigins: https://a.example, https://b.example\nlimits:\ntiming: { tickMs: "50" }\n',
    );
    const { options } = loadOptions({ ...none, file });
    expect(options).toMatchObject({ port: 7002, metrics: false, clusterId: '1.10', timing: { tickMs: 50 } });
    expect(options.peerSecret).toBe('00123456789012345678901234');
    expect(options.corsAllowedOrigins).toEqual(['https://a.example', 'https://b.example']);
  });

  it('leaves alone what Kubernetes sets for a Service that is called zkl, and what is empty', () => {
    const environment = {
      ZKL_PORT: 'tcp://10.96.3.7:7001',
      ZKL_SERVICE_HOST: '10.96.3.7',
      ZKL_SERVICE_PORT: '7001',
      ZKL_SERVICE_PORT_GRPC: '7001',
      ZKL_PORT_7001_TCP: 'tcp://10.96.3.7:7001',
      ZKL_PORT_7001_TCP_ADDR: '10.96.3.7',
      ZKL_HEADLESS_PORT: 'tcp://10.96.3.8:7001',
      ZKL_HEADLESS_SERVICE_HOST: '10.96.3.8',
      ZKL_CONFIG: '',
      ZKL_DATA_FOLDER: '',
      ZKL_METRICS: ' ',
      ZKL_MEMBER: '',
      ZKL_NAME: '/app/zkl',
      ZKL_ENV_HOST: 'db1',
      ZKL_1_ENV_ZKL_PORT: '7001',
    };
    const { options, unknownVariables } = loadOptions({ ...none, environment });
    expect(options).toMatchObject({ port: 7001, dataFolder: './zkl-data', metrics: true });
    expect(unknownVariables).toEqual([]);
    expect(loadOptions({ ...none, environment: { ZKL_PORT: '7002\r' } }).options.port).toBe(7002);
  });

  it.each(['', '# port: 7002\n', '{}', 'null', 'limits:\n'])('refuses the file %j, which has no options', (text) => {
    expect(() => loadOptions({ ...none, file: fileOf('empty.yaml', text) })).toThrow('empty.yaml: contains no options');
  });

  it('says that a file cannot be read', () => {
    expect(() => loadOptions({ ...none, file: join(folder, 'absent') })).toThrowError(
      /config = .*absent: cannot be read: ENOENT/,
    );
  });

  it('names the flag or the variable that a value came from', () => {
    expect(() => loadOptions({ ...none, flags: new Map([['port', 'http']]) })).toThrowError(
      /^port = "http" \(from --port\)/,
    );
    expect(() => loadOptions({ ...none, environment: { ZKL_METRICS: 'yes' } })).toThrowError(
      /^metrics = "yes" \(from ZKL_METRICS\).*true or false/,
    );
  });
});
