#!/usr/bin/python3
"""Makes a torrent for which libtorrent does mini-torrent's work: TLS between authenticated peers, SHA-256 and SHA-1.

libtorrent-ssl.py FILE ANNOUNCE PIECE_SIZE TORRENT

It is a hybrid (BEP 52) SSL torrent. The credentials that all peers share are written beside it, for libtorrent-peer.py.
"""
import os
import subprocess
import sys
import libtorrent as lt

path, announce, piece_size, torrent = sys.argv[1:5]


def openssl(arguments):
    subprocess.run(["openssl", *arguments.split()], cwd=os.path.dirname(torrent), check=True, capture_output=True)


new_key = "req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256"
openssl(f"{new_key} -subj /CN=root -keyout root.key -out root.pem")
# A peer's certificate names its torrent, or * for any.
openssl(f"{new_key} -subj /CN=* -addext subjectAltName=DNS:* -CA root.pem -CAkey root.key -keyout peer.key -out peer.pem")
openssl("genpkey -genparam -algorithm DH -pkeyopt group:ffdhe2048 -out dh.pem")

files = lt.file_storage()
lt.add_files(files, path)
creator = lt.create_torrent(files, int(piece_size))  # hybrid by default
creator.add_tracker(announce)
with open(os.path.join(os.path.dirname(torrent), "root.pem")) as root:
    creator.set_root_cert(root.read())
lt.set_piece_hashes(creator, os.path.dirname(path))
metainfo = creator.generate()
assert {b"pieces", b"file tree", b"ssl-cert"} <= metainfo[b"info"].keys()
with open(torrent, "wb") as out:
    out.write(lt.bencode(metainfo))
