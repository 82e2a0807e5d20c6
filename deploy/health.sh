#!/bin/bash
# The image's health check: health.sh [PORT [PATH]]. It prints the response, which `docker inspect` shows.
# It uses only Bash's builtins, because starting Node for every check overloads a small machine.
exec 3<>"/dev/tcp/127.0.0.1/${1:-${RINGWALL_HTTP_PORT:-8080}}" || exit 1
printf 'GET %s HTTP/1.0\r\nHost: 127.0.0.1\r\n\r\n' "${2:-/readyz}" >&3
read -r -d '' -t 9 response <&3
printf '%s\n' "${response#*$'\r\n\r\n'}"
[[ $response == HTTP/1.?\ 2* ]]
