// The defaults of the peer listener: its port, and how many peers may be connected at once.
import type { AdmissionLimits } from '../../../codec/service/admission.ts';

/** The default port on which a daemon listens for peers. */
export const PORT_DEFAULT = 18_000;

/**
 * Limits across all files: 2,000 peers at about 60 KB each. One address may be a whole team behind a router. Strangers
 * are connections that have not yet shown a valid ticket.
 */
export const PEER_CONNECTIONS_DEFAULT: AdmissionLimits = {
  total: 2_500,
  perAddress: 512,
  strangers: 512,
  strangersPerAddress: 128,
};
