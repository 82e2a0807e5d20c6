# Replaces the collector with an OTLP receiver that prints each export, and leaves Grafana out.
services:
  collector:
    image: ringwall:local
    init: true
    healthcheck: { disable: true }
    entrypoint: [node, --eval]
    command:
      - |
        require("node:http").createServer(async (request, response) => {
          const body = Buffer.concat(await request.toArray());
          console.log("export", request.url, request.url === "/v1/traces" ? body.toString("hex") : "", "end");
          response.end();
        }).listen(4318);
  observe:
    deploy: { replicas: 0 }
    image: ringwall:local
