// Listens for the announcement that a NAT-PMP router multicasts after it has restarted or got another address (RFC 6886
// §3.2.1).
//
//   0 ‖ 128 ‖ result 2 ‖ epoch 4 ‖ IPv4 address 4
import { createSocket } from 'node:dgram';

const ALL_HOSTS = '224.0.0.1';
const PORT = 5350;
const ANNOUNCEMENT_SIZE = 12;
const ADDRESS_RESPONSE = 128;

/**
 * Listens for routers' announcements. If the port cannot be bound, none arrive, and mappings are renewed on their usual
 * schedule.
 * @param onAnnounced receives the sender's address, which may be any host on the local network.
 * @returns a function that stops listening.
 */
export function onRouterAnnouncement(onAnnounced: (from: string) => void): () => void {
  // Other NAT-PMP clients on this computer listen there too.
  const socket = createSocket({ type: 'udp4', reuseAddr: true }).unref();
  socket.on('message', (bytes, { address }) => {
    if (bytes.length >= ANNOUNCEMENT_SIZE && bytes[0] === 0 && bytes[1] === ADDRESS_RESPONSE) onAnnounced(address);
  });
  // Windows does not bind to a multicast address.
  socket.once('error', () => socket.on('error', () => {}).bind(PORT));
  socket.once('listening', () => {
    try {
      socket.addMembership(ALL_HOSTS);
    } catch {
      // No network yet. Every interface joins this group by itself.
    }
  });
  socket.bind(PORT, ALL_HOSTS);
  return () => socket.close();
}
