# Traefik's dynamic configuration for compose.yaml. Add no buffering middleware, or revoked downloads would continue.
http:
  routers:
    mini-torrent:
      entryPoints: [websecure]
      rule: 'Host(`{{ env "MT_DOMAIN" }}`)'
      service: mini-torrent
      tls:
        certResolver: '{{ env "MT_CERT_RESOLVER" }}'
  services:
    mini-torrent:
      loadBalancer:
        servers:
          - url: http://server:8443
        serversTransport: mini-torrent
  serversTransports:
    mini-torrent:
      forwardingTimeouts:
        # The gateway closes an idle connection after 15 s. A request that is sent just then would fail.
        idleConnTimeout: 10s
