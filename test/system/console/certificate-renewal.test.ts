import { X509Certificate } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, writeFileSync } from "node:fs";
import { createServer } from "node:https";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { expect, it, onTestFinished, vi } from "vitest";
import { listen } from "../../../packages/operator/console-server/src/listen.ts";
import {
  readCertificate,
  reloadCertificate,
} from "../../../packages/operator/console-server/src/shared/certificate.ts";
import {
  createAuthority,
  createServerCertificate,
} from "../../../packages/runtime/keys/src/certificate.ts";

it("the shared console serves a renewed certificate, but not a half-written one", async () => {
  const validity = { nowMs: Date.now(), days: 1 };
  const authority = createAuthority("test", validity);
  const issue = () => createServerCertificate(authority, ["127.0.0.1"], validity);
  const serialOf = (pem: string) => new X509Certificate(pem).serialNumber;
  const [first, renewed] = [issue(), issue()];
  const folder = mkdtempSync(join(tmpdir(), "ringwall-certificate-"));
  const files = { cert: join(folder, "tls.pem"), key: join(folder, "tls.key") };
  writeFileSync(files.cert, first.certificate);
  writeFileSync(files.key, first.key);
  await using server = createServer(await readCertificate(files));
  const port = await listen(server, "127.0.0.1", 0);
  const served = async () => {
    const socket = connect({ host: "127.0.0.1", port, ca: authority.certificate });
    await once(socket, "secureConnect");
    const serial = socket.getPeerX509Certificate()?.serialNumber;
    socket.destroy();
    return serial;
  };
  const timers = vi.spyOn(globalThis, "setInterval");
  onTestFinished(() => timers.mockRestore());
  const logged: string[] = [];
  reloadCertificate(server, files, (message) => logged.push(message));
  const reload = timers.mock.lastCall?.[0];

  writeFileSync(files.cert, renewed.certificate);
  reload?.();
  await expect.poll(() => logged.join()).toContain("keeping the previous one");
  expect(await served()).toBe(serialOf(first.certificate));
  writeFileSync(files.key, renewed.key);
  reload?.();
  await expect.poll(served).toBe(serialOf(renewed.certificate));
});
