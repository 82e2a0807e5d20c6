// Answers on Docker's socket as an engine with one container, whose name is the first argument.
import { rmSync } from "node:fs";
import { createServer } from "node:http";

const SOCKET = "/run/docker.sock";
const ANSWERS = {
  "/networks": [
    {
      Id: "0123456789ab",
      Name: "shop",
      Driver: "bridge",
      IPAM: { Config: [{ Subnet: "172.18.0.0/16" }] },
    },
  ],
  "/containers/json?all=true": [{ Id: "one", State: "running" }],
  "/containers/one/json": {
    Id: "one",
    Name: `/${process.argv[2]}`,
    Image: "",
    State: { Status: "running", StartedAt: new Date().toISOString() },
    Config: {},
    HostConfig: {},
    NetworkSettings: { Networks: { shop: { NetworkID: "0123456789ab", IPAddress: "172.18.0.2" } } },
  },
};

rmSync(SOCKET, { force: true });
// Docker's socket has the mode 0660.
process.umask(0o117);
createServer(({ url }, response) => {
  response.setHeader("Api-Version", "1.47");
  if (url.startsWith("/events")) response.flushHeaders();
  else response.end(JSON.stringify(ANSWERS[url] ?? null));
}).listen(SOCKET);
