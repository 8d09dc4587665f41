import type { LinkPass, LinkView } from '../../../codec/tracker/gateway-rpc.ts';
import type { Exchange } from './exchange.ts';
import type { LinkAddress } from './link-address.ts';

/** A request for a link that the trackers have just accepted. */
export interface LinkVisit {
  readonly exchange: Exchange;
  readonly address: LinkAddress;
  readonly pass: LinkPass;
  readonly link: LinkView;
}
