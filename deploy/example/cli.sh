#!/bin/sh
# Runs the CLI as the owner of the working directory, so that the files it writes belong to you.
# Only the image's user can read the key volume, so the CLI gets a copy in this container's memory.
set -eu
user=$(stat -c %u .)
group=$(stat -c %g .)
if [ "$RINGWALL_CONTEXT" = /run/ringwall/keys ]; then
  cp -R "$RINGWALL_CONTEXT" /tmp/keys
  chown -R "$user:$group" /tmp/keys
  RINGWALL_CONTEXT=/tmp/keys
fi
export HOME=/tmp
# The image has an agent's state directory, so doctor would take this container for a host.
export RINGWALL_STATE_DIR=/tmp/no-agent
exec setpriv --reuid "$user" --regid "$group" --clear-groups node /opt/ringwall/entrypoint.mjs ringwall "$@"
