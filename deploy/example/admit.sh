#!/bin/sh
# admit.sh [FOLDER]: creates a join token for each example host in FOLDER that has not joined yet.
set -eu
. "$(dirname "$0")/retry.sh"
for folder in "${1:-/hosts}"/*; do
  host=${folder##*/}
  role=${host%-*}
  # An interrupted join also leaves a key folder, but no policy. The registrar may know its key.
  if [ -d "$folder/keys" ] && [ -f "$folder/policy" ]; then continue; fi
  # A token whose answer was lost is harmless: nobody has its private key.
  retry "create a join token for $host" ringwall token create \
    --id "$host" --replace --namespace shop --services "shop/$role" --labels app=shop "role=$role" > "$folder/join"
done
