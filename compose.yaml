# `docker compose up` starts Ringwall and four example hosts: docs/setup/compose.md
name: ringwall
include: [deploy/docker-compose.yml]
