"""Passes each call to one pysyncobj_server.py. Usage: HOST"""

import socket
import sys

for line in sys.stdin:
    try:
        with socket.create_connection((sys.argv[1], 8000), timeout=1.5) as connection:
            connection.sendall(line.encode())
            answer = connection.makefile().readline()
    except OSError:
        answer = ""
    print(answer.strip() if answer.endswith("\n") else '{"type": "info"}', flush=True)
