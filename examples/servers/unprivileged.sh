#!/bin/sh
# Runs a command that refuses root. For root, it gives the node's folder to the user nobody, and
# runs the command as that user.
set -e
if [ "$(id -u)" = 0 ]; then
    chown -R nobody .
    exec setpriv --reuid nobody --regid "$(id -g nobody)" --clear-groups "$@"
fi
exec "$@"
