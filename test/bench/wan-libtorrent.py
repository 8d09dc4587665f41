#!/usr/bin/python3
"""One libtorrent peer with its default settings, without any discovery. It uses TCP, and with UTP=1 also uTP.

wan-libtorrent.py make FILE                                writes FILE.torrent
wan-libtorrent.py seed|leech TORRENT DIR HOST PEER[:PORT]… says "ready"; a leecher begins when a line comes, and says "done"
"""
import os
import sys
import libtorrent as lt

PORT = 6881
HAS_UTP = os.environ.get("UTP") == "1"


def make(path):
    files = lt.file_storage()
    lt.add_files(files, path)
    torrent = lt.create_torrent(files, 0, lt.create_torrent.v1_only)
    lt.set_piece_hashes(torrent, os.path.dirname(path))
    with open(path + ".torrent", "wb") as out:
        out.write(lt.bencode(torrent.generate()))


def run(role, torrent, directory, host, *peers):
    session = lt.session({
        "listen_interfaces": f"{host}:{PORT}",
        "enable_dht": False, "enable_lsd": False, "enable_upnp": False, "enable_natpmp": False,
        "enable_incoming_utp": HAS_UTP, "enable_outgoing_utp": HAS_UTP,
        "allow_multiple_connections_per_ip": True,
        "smooth_connects": False,
        "alert_mask": lt.alert.category_t.status_notification,
    })
    params = lt.add_torrent_params()
    params.ti = lt.torrent_info(torrent)
    params.save_path = directory
    params.flags &= ~(lt.torrent_flags.auto_managed | lt.torrent_flags.paused)
    if role == "seed":
        params.flags |= lt.torrent_flags.seed_mode
        session.add_torrent(params)
    print("ready", flush=True)
    sys.stdin.readline()
    if role == "leech":
        handle = session.add_torrent(params)
        for peer in peers:
            address, _, port = peer.partition(":")
            handle.connect_peer((address, int(port or PORT)))
    while True:
        session.wait_for_alert(1000)
        for alert in session.pop_alerts():
            if role == "leech" and isinstance(alert, lt.torrent_finished_alert):
                print("done", flush=True)


make(sys.argv[2]) if sys.argv[1] == "make" else run(*sys.argv[1:])
