// The options of `mt gateway`. The gateway is a program of its own (daemon/gateway/), and `mt` describes it in its
// help, manual and completion, so both read this table. Each option may also come from MT_GATEWAY_<NAME> or from
// mt-gateway.toml.

export const GATEWAY_PORT_DEFAULT = 8443;
export const GATEWAY_PEER_PORT_DEFAULT = 18_443;
/** The default limit on the uploads that a gateway holds until another computer has them. */
export const SPOOL_SIZE_DEFAULT = '50G';

export const GATEWAY_OPTIONS = {
  domain: {
    kind: 'text',
    value: 'NAME',
    description: `Get and renew a certificate for this name; listens on port 443 if it may, otherwise on ${GATEWAY_PORT_DEFAULT}`,
  },
  'agree-tos': { kind: 'switch', description: "With --domain: agree to the certificate authority's terms of service" },
  email: { kind: 'text', value: 'ADDRESS', description: 'With --domain: where the certificate authority may write to' },
  'acme-directory': {
    kind: 'text',
    value: 'URL',
    description: "With --domain: the certificate authority's ACME directory (default: Let's Encrypt)",
  },
  listen: {
    kind: 'text',
    value: 'IP:PORT',
    description: `Where browsers connect; loopback gets plain HTTP (default: every address, port ${GATEWAY_PORT_DEFAULT})`,
  },
  url: { kind: 'text', value: 'URL', description: 'The address that people use, such as that of a proxy' },
  cert: {
    kind: 'path',
    value: 'FILE',
    description: 'The TLS certificate with its chain; SIGHUP reloads it (default: a self-signed one)',
  },
  key: { kind: 'path', value: 'FILE', description: "The certificate's private key" },
  'trust-proxy': {
    kind: 'text',
    value: 'IP',
    description: "Take visitors' addresses from the X-Forwarded-For of this proxy or network; commas separate several",
  },
  'plain-http': {
    kind: 'switch',
    description: 'Serve plain HTTP, and only to the proxies of --trust-proxy; needs an https:// --url',
  },
  packages: {
    kind: 'directory',
    value: 'DIR',
    description: 'Offer the installers in this directory at /get/; npm run package builds them',
  },
  'tracker-info': {
    kind: 'path',
    value: 'FILE',
    description: "The trackers' addresses and key (default: those of your daemon or tracker)",
  },
  'cluster-key': { kind: 'path', value: 'FILE', description: 'Used once, to record the address at the trackers' },
  'data-dir': {
    kind: 'directory',
    value: 'DIR',
    description: 'Its keys, cache and uploads (default: mini-torrent/gateway in the XDG state directory)',
  },
  cache: { kind: 'text', value: 'SIZE', description: 'The disk space for pieces that were read (default: 1G)' },
  spool: {
    kind: 'text',
    value: 'SIZE',
    description: `The disk space for uploads that no other computer has yet (default: ${SPOOL_SIZE_DEFAULT})`,
  },
  'peer-listen': {
    kind: 'text',
    value: 'IP:PORT',
    description: `Where members' daemons fetch uploads (default: every address, port ${GATEWAY_PEER_PORT_DEFAULT})`,
  },
  'metrics-port': { kind: 'text', value: 'PORT', description: 'Serve /metrics, /healthz and /readyz on 127.0.0.1' },
  'log-level': { kind: 'text', value: 'LEVEL', description: 'fatal, error, warn, info (default), debug or silent' },
} as const;
