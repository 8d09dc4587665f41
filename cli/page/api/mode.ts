// The page has two servers: `mt web`, beside a daemon, and a gateway, which has no folder and offers only some of the
// daemon's methods.

/** Whether a gateway serves this page, rather than `mt web`. */
export const isGateway = 'gateway' in document.documentElement.dataset;
