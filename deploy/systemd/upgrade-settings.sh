#!/bin/sh
# Replaces the defaults that earlier packages wrote into agent.env. The agent's unit runs this before each start.
# A value counts as such a default only below the comment that came with it. The comment goes, so that a value
# which an administrator writes later stays.
set -eu
file=/etc/ringwall/agent.env

accept='^# Inbound ports.* that stay open whatever a policy says: the way back in '
if grep -q "$accept" "$file"; then
  sed -i --follow-symlinks "/$accept/{
    s|.*|# What no rule can deny, such as vrrp or tcp/22@10.0.0.0/24. SSH needs no entry: see RINGWALL_FALLBACK_PORTS.|
    n
    s|^\(RINGWALL_ALWAYS_ACCEPT=\)tcp/22\$|\1|
  }" "$file"
fi

cut='^# yes: cut established .* that a new policy does not allow'
if grep -q "$cut" "$file"; then
  sed -i --follow-symlinks "/$cut/{
    s|.*|# no: keep the open connections that a new policy denies, to drain them by hand.|
    n
    s|^\(RINGWALL_CUT_ESTABLISHED=\)no\$|\1yes|
  }" "$file"
fi
