# A team's server (docs/start/server.md):   docker compose up -d server && docker compose exec server mt join
#
# Three trackers, two peers, a keeper and a gateway on one machine, to try things out:   docker compose up -d
#
#   docker compose exec peer-1 mt create_user ann
#   docker compose exec peer-1 mt login ann
#   docker compose exec peer-1 mt create_group lab
#   docker compose cp report.pdf peer-1:/data/ && docker compose exec peer-1 mt upload_file /data/report.pdf lab
#
# Its gateway is at https://localhost:8443. `docker compose down -v` removes it with all data, the server's too.
#
# The key of the cluster is made once, in a volume that only trackers see; everyone gets the tracker file that pins it.
x-program: &program
  image: ${MT_IMAGE:-mini-torrent}
  restart: unless-stopped
  depends_on:
    init:
      condition: service_completed_successfully

services:
  # Started only by name. On the host's network, it finds the address at which members reach it. Add options, such as --domain, to the command.
  server:
    image: ${MT_IMAGE:-mini-torrent}
    build: .
    profiles: [server]
    restart: unless-stopped
    network_mode: host
    command: [mt, server, start, --foreground, --registration, invited]
    stop_grace_period: 20s
    volumes: [server:/data]

  init:
    image: ${MT_IMAGE:-mini-torrent}
    build: .
    command:
      - sh
      - -c
      - |
        test -f /config/trackers.txt && exit 0
        mt-trackerd init --cluster-key /key/cluster.key > /config/init.txt || exit 1
        for n in 1 2 3; do echo "tracker-$$n:5353"; done > /config/trackers.new
        grep "^key " /config/init.txt >> /config/trackers.new
        mv /config/trackers.new /config/trackers.txt
    healthcheck:
      disable: true
    volumes: [key:/key, config:/config]

  tracker-1:
    <<: *program
    command: [mt-trackerd, /config/trackers.txt, "1", --listen, "0.0.0.0:5353", --cluster-key, /key/cluster.key]
    volumes: [tracker-1:/data, "key:/key:ro", "config:/config:ro"]
  tracker-2:
    <<: *program
    command: [mt-trackerd, /config/trackers.txt, "2", --listen, "0.0.0.0:5353", --cluster-key, /key/cluster.key]
    volumes: [tracker-2:/data, "key:/key:ro", "config:/config:ro"]
  tracker-3:
    <<: *program
    command: [mt-trackerd, /config/trackers.txt, "3", --listen, "0.0.0.0:5353", --cluster-key, /key/cluster.key]
    volumes: [tracker-3:/data, "key:/key:ro", "config:/config:ro"]

  peer-1:
    <<: *program
    command: [mt-peerd, "0.0.0.0:18000", /config/trackers.txt, --announce, "peer-1:18000"]
    volumes: [peer-1:/data, "config:/config:ro"]
  peer-2:
    <<: *program
    command: [mt-peerd, "0.0.0.0:18000", /config/trackers.txt, --announce, "peer-2:18000"]
    volumes: [peer-2:/data, "config:/config:ro"]
  # Keeps the files of a group for everybody, when it is told once:
  #   docker compose exec keeper mt join <code> keeper        (a code from `mt invite lab`)
  #   docker compose exec keeper mt keep lab /data/lab --room 500G
  keeper:
    <<: *program
    command: [mt-peerd, "0.0.0.0:18000", /config/trackers.txt, --announce, "keeper:18000"]
    volumes: [keeper:/data, "config:/config:ro"]
  # The page for browsers, at https://localhost:8443 with a self-signed certificate. It gets no cluster key, so for links and uploads, record it once, with the key from its log:
  #   docker compose exec tracker-1 mt-trackerd limits --gateway-url https://localhost:8443 --gateway-key FINGERPRINT --tracker-info /config/trackers.txt --cluster-key /key/cluster.key
  gateway:
    <<: *program
    command: [mt, gateway, --tracker-info, /config/trackers.txt, --url, "https://localhost:8443"]
    environment:
      MT_GATEWAY_PEER_LISTEN: "0.0.0.0:18443"
    ports: ["127.0.0.1:${MT_GATEWAY_PORT:-8443}:8443"]
    volumes: [gateway:/data, "config:/config:ro"]

volumes:
  server:
  key:
  config:
  tracker-1:
  tracker-2:
  tracker-3:
  peer-1:
  peer-2:
  keeper:
  gateway:
