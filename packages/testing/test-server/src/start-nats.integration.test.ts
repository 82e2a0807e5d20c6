import { once } from "node:events";
import { existsSync } from "node:fs";
import { createServer } from "node:net";
import { describe, expect, it } from "vitest";
import { freePort } from "./free-port.ts";
import { startNats } from "./start-nats.ts";

describe("startNats", () => {
  it("starts on a free port, restarts on the same one and leaves nothing behind", async () => {
    const server = await startNats();
    const { port, pid } = server;
    await server.kill();
    expect(server.pid).toBeUndefined();
    await server.restart();
    expect(server.port).toBe(port);
    expect(server.pid).not.toBe(pid);
    const { storeDir } = server;
    expect(existsSync(storeDir)).toBe(true);
    await server.stop();
    expect(existsSync(storeDir)).toBe(false);
  });

  it("reports an invalid configuration in the first line of its error", async () => {
    await expect(startNats({ config: "nonsense: 1" })).rejects.toThrow(
      /^nats-server did not start: .*unknown field "nonsense"/,
    );
  });

  it("reports a port in use in the first line of its error", async () => {
    const port = await freePort();
    await using stranger = createServer((socket) => socket.destroy());
    await once(stranger.listen(port, "127.0.0.1"), "listening");
    await expect(startNats({ port })).rejects.toThrow(
      /^nats-server did not start: .*address already in use/,
    );
  });
});
