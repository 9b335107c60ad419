import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';
import dns from 'node:dns';
import { once } from 'node:events';

const HEAD_BYTES = 12;
const TYPE_A = 1;
const TYPE_SRV = 33;
/** The DNS header flags of a successful response, and of NXDOMAIN. */
const [ANSWERED, UNKNOWN_NAME] = [0x8180, 0x8183];

/** The target of an SRV record. A number is a port on localhost. */
type Target = number | { readonly host: string; readonly port: number };

/** A DNS server on loopback that serves SRV and A records. */
export class NameServer implements AsyncDisposable {
  /** The SRV records, by name. */
  readonly records = new Map<string, readonly Target[]>();
  readonly addresses = new Map<string, string>();
  /** While true, the server receives queries but does not respond. */
  isSilent = false;
  /** The names that were queried, in order. */
  readonly asked: string[] = [];
  readonly #socket: Socket;
  readonly #before = dns.getServers();

  constructor(socket: Socket) {
    this.#socket = socket;
    socket.on('message', (question, from) => this.#answer(question, from));
  }

  static async start(): Promise<NameServer> {
    const socket = createSocket('udp4').bind(0, '127.0.0.1');
    await once(socket, 'listening');
    return new NameServer(socket);
  }

  get address(): string {
    return `127.0.0.1:${this.#socket.address().port}`;
  }

  /** Makes this server the process's only DNS resolver, until it is disposed. */
  serveThisProcess(): void {
    dns.setServers([this.address]);
  }

  async [Symbol.asyncDispose](): Promise<void> {
    dns.setServers(this.#before);
    this.#socket.close();
    await once(this.#socket, 'close');
  }

  #answer(question: Buffer, from: RemoteInfo): void {
    const { name, end } = readName(question);
    this.asked.push(name);
    if (this.isSilent) return;
    const records = this.#recordsOf(name, question.readUInt16BE(end));
    const head = Buffer.alloc(HEAD_BYTES);
    head.writeUInt16BE(question.readUInt16BE(0), 0);
    head.writeUInt16BE(records === undefined ? UNKNOWN_NAME : ANSWERED, 2);
    head.writeUInt16BE(1, 4);
    head.writeUInt16BE(records?.length ?? 0, 6);
    const asked = question.subarray(HEAD_BYTES, end + 4);
    this.#socket.send(Buffer.concat([head, asked, ...(records ?? [])]), from.port, from.address);
  }

  #recordsOf(name: string, type: number): Buffer[] | undefined {
    if (type === TYPE_SRV) return this.records.get(name)?.map(srvRecord);
    const bytes = this.addresses.get(name)?.split('.').map(Number);
    // An A record's header: a pointer to the queried name, the type, the class, a TTL of 0, and the
    // length.
    const head = [0xc0, HEAD_BYTES, 0, TYPE_A, 0, 1, 0, 0, 0, 0, 0, 4];
    return bytes && (type === TYPE_A ? [Buffer.from([...head, ...bytes])] : []);
  }
}

/** Returns the name in a DNS query, and the offset after it. */
function readName(question: Buffer): { readonly name: string; readonly end: number } {
  const labels: string[] = [];
  let at = HEAD_BYTES;
  for (let length = question[at] ?? 0; length > 0; length = question[at] ?? 0) {
    labels.push(question.toString('latin1', at + 1, at + 1 + length));
    at += 1 + length;
  }
  return { name: labels.join('.').toLowerCase(), end: at + 1 };
}

/** Encodes an SRV record for the queried name. */
function srvRecord(to: Target): Buffer {
  const { host, port } = typeof to === 'number' ? { host: 'localhost', port: to } : to;
  const labels = host.split('.').map((label) => String.fromCharCode(label.length) + label);
  const target = Buffer.from(`${labels.join('')}\0`, 'latin1');
  const record = Buffer.alloc(18);
  // DNS name compression: the record's name points to the name in the question.
  record.writeUInt16BE(0xc000 | HEAD_BYTES, 0);
  record.writeUInt16BE(TYPE_SRV, 2);
  record.writeUInt16BE(1, 4);
  record.writeUInt16BE(6 + target.length, 10);
  record.writeUInt16BE(port, 16);
  return Buffer.concat([record, target]);
}
