/** What a checkout downloads, and how. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:https";
import { join } from "node:path";
import { promisify } from "node:util";
import { SERVER_NAME } from "@ringwall/keys";
import { freePort, testKeys } from "@ringwall/testkit";
import { expect, it, onTestFinished } from "vitest";
import { ConnectProxy } from "../../support/connect-proxy.ts";
import { ROOT } from "../../support/plane/paths.ts";

const node = (args, variables) =>
  promisify(execFile)(process.execPath, args, {
    cwd: ROOT,
    env: { PATH: process.env.PATH, ...variables },
  });

it("a download follows a redirect through HTTPS_PROXY, and verifies the server", {
  timeout: 60_000,
}, async () => {
  const keys = join(await testKeys(), "nats");
  const [cert, key] = await Promise.all(
    ["server.pem", "server.key"].map((name) => readFile(join(keys, name))),
  );
  const server = createServer({ cert, key }, ({ url }, response) =>
    url === "/latest"
      ? response.writeHead(302, { location: "/v2" }).end()
      : response.end("the release"),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  using proxy = new ConnectProxy();
  const HTTPS_PROXY = `http://ann:p%40ss@${await proxy.listen()}`;
  const download = async (port, variables) => {
    const script = `import("./packages/base/installation/src/tools/download.mjs")
      .then(({ download }) => download("https://${SERVER_NAME}:${port}/latest"))
      .then(String, ({ message }) => message).then(console.log)`;
    return (await node(["-e", script], { HTTPS_PROXY, ...variables })).stdout.trim();
  };
  const { port } = server.address();
  expect(await download(port, { NODE_EXTRA_CA_CERTS: join(keys, "ca.pem") })).toBe("the release");
  expect(proxy.requests).toEqual(Array(2).fill(`${SERVER_NAME} Basic ${btoa("ann:p@ss")}`));
  expect(await download(port, {})).toMatch(
    /^can't be reached through the proxy \((UNABLE_TO|SELF_SIGNED)/,
  );
  expect(await download(port, { HTTPS_PROXY: "socks5://127.0.0.1:1" })).toContain("http or https");
  expect(await download(await freePort(), {})).toBe(
    "can't be reached through the proxy (HTTP 502)",
  );
});

it("the CLI of a checkout needs no nats-server", { timeout: 60_000 }, async () => {
  const { stdout } = await node(["scripts/ringwall.mjs", "--version"], {
    RINGWALL_NATS_SERVER: "/no/nats-server",
  });
  expect(stdout).toMatch(/\d+\.\d+\.\d+/);
});
