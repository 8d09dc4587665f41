// A home router's port mapping as a program: NAT-PMP (RFC 6886) for TCP, written a second time from its text. It says
// on stdout what it granted, and what was given back.
//   node test/harness/nat-pmp.ts <own address> <address outside>
import { createSocket, type RemoteInfo, type Socket } from 'node:dgram';

const PORT = 5351;
/** Where a router says that it has started (§3.2.1). */
const ANNOUNCEMENT = { group: '224.0.0.1', port: 5350 };

export interface RouterOptions {
  readonly host: string;
  /** Its address on the other side. */
  readonly outside: string;
  /** Seconds that it grants at most. */
  readonly lifeMax?: number;
  /** Instead of the right answer. */
  readonly answer?: (question: Buffer, right: Buffer) => readonly Buffer[];
  readonly onMap: (mapping: { port: number; outside: number; seconds: number }) => void;
}

export async function serveMapping({
  host,
  outside,
  lifeMax = 7_200,
  answer = (_, right) => [right],
  onMap,
}: RouterOptions): Promise<Socket> {
  const socket = createSocket('udp4');
  socket.on('message', (question: Buffer, from: RemoteInfo) => {
    const right = question[1] === 0 ? addressAnswer(outside) : mapAnswer(question, lifeMax);
    if (question[1] === 2) {
      onMap({ port: right.readUInt16BE(8), outside: right.readUInt16BE(10), seconds: right.readUInt32BE(12) });
    }
    for (const bytes of answer(question, right)) socket.send(bytes, from.port, from.address);
  });
  await new Promise<void>((resolve) => socket.bind(PORT, host, resolve));
  return socket;
}

function addressAnswer(outside: string): Buffer {
  return Buffer.from([0, 128, 0, 0, 0, 0, 0, 9, ...outside.split('.').map(Number)]);
}

function mapAnswer(question: Buffer, lifeMax: number): Buffer {
  const bytes = Buffer.from([0, 130, 0, 0, 0, 0, 0, 9, ...question.subarray(4)]);
  bytes.writeUInt32BE(Math.min(question.readUInt32BE(8), lifeMax), 12);
  return bytes;
}

if (import.meta.main) {
  const [, , host, outside] = process.argv;
  const onMap = (mapping: object) => process.stdout.write(`${JSON.stringify(mapping)}\n`);
  const socket = await serveMapping({ host: host!, outside: outside!, onMap });
  socket.setMulticastInterface(host!);
  socket.send(addressAnswer(outside!), ANNOUNCEMENT.port, ANNOUNCEMENT.group);
  process.stdout.write(`router ready on ${host}\n`);
}
