import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { ControlPlane } from "../../support/plane/control-plane.ts";
import { ROOT } from "../../support/plane/paths.ts";
import { program } from "../../support/programs.ts";

const AGENT = program("agent");
/** Changes the page title if it is rendered as HTML instead of text. */
const HTML = "<img src=/x onerror=\"document.title='taken'\"><b>bold</b>";
const SHOWN_MS = 60_000;

describe.skipIf(NO_BROWSER !== "")("under attack, the console", () => {
  let plane: ControlPlane;
  let server: ConsoleProcess;
  let browser: Browser;
  let context: BrowserContext;
  let page: Page;
  let agent: ChildProcess | undefined;
  let stranger: Server;

  beforeAll(async () => {
    plane = await ControlPlane.start();
    const reach = ["--context", plane.nats.keysOf("admin"), "--nats-url", plane.nats.url];
    server = await ConsoleProcess.start(reach);
    browser = await launchBrowser();
    context = await browser.newContext();
    page = await context.newPage();
    await page.goto(server.url);
    // The token URL redirects to the page.
    await page.getByRole("navigation", { name: "Screens" }).waitFor();
    stranger = createServer((_request, response) => {
      response.setHeader("Content-Type", "text/html").end("<title>another server</title>");
    });
    await once(stranger.listen(0, "127.0.0.1"), "listening");
  });

  afterAll(async () => {
    stranger?.close();
    agent?.kill("SIGKILL");
    await browser?.close();
    await server?.stop();
    await plane?.[Symbol.asyncDispose]();
  });

  /** Starts a host whose nft always fails, with HTML in its error output. */
  async function startHost(): Promise<void> {
    const stateDir = join(plane.directory, "host-1");
    const nft = join(plane.directory, "nft");
    await writeFile(nft, `#!/bin/sh\ncat <<'END' >&2\n${HTML}\nEND\nexit 1\n`, { mode: 0o755 });
    const line = await plane.must(["token", "create", "--id", "host-1", "--labels", "role=web"]);
    await plane.must(["agent", "join", "--workload", "host-1", "--state-dir", stateDir], line);
    const args = ["--workload", "host-1", "--addresses", "10.30.0.1", "--state-dir", stateDir];
    agent = spawn(process.execPath, [AGENT, ...args, "--backend", "file", "--nft", nft]);
  }

  it("escapes HTML in a commit message and in a host's error output", async () => {
    const rules = join(ROOT, "deploy", "example", "rules.yaml");
    await plane.must(["apply", "-f", rules, "--message", HTML]);
    await startHost();
    const words = page.locator("main", { hasText: "host-1" }).getByText(HTML);
    await expect.poll(() => words.count(), { timeout: SHOWN_MS }).toBeGreaterThan(1);
    await page.goto(`http://127.0.0.1:${server.port}/?view=changes`);
    await page.getByText(HTML).first().waitFor();
    expect(await page.title()).not.toBe("taken");
    expect(await page.locator("main b, main img").count()).toBe(0);
  });

  it("refuses requests and WebSockets from another origin, although the browser sends the cookie", {
    tags: "core",
  }, async () => {
    const { port } = stranger.address() as AddressInfo; // A TCP server never returns a path.
    const foreign = await context.newPage();
    await foreign.goto(`http://127.0.0.1:${port}/`);
    const own = `127.0.0.1:${server.port}`;
    const tried = await foreign.evaluate(async (host) => {
      const socket = new WebSocket(`ws://${host}/socket`);
      return {
        socket: await new Promise((resolve) => {
          socket.onopen = () => resolve("open");
          socket.onerror = () => resolve("refused");
        }),
        read: await fetch(`http://${host}/`, { credentials: "include" }).then(
          () => "read",
          () => "refused",
        ),
      };
    }, own);
    expect(tried).toEqual({ socket: "refused", read: "refused" });
    await foreign.close();
  });

  it("refuses a foreign host name that resolves to this machine (DNS rebinding)", async () => {
    const rebound = await launchBrowser(["--host-resolver-rules=MAP ringwall.example 127.0.0.1"]);
    const other = await rebound.newPage();
    const query = new URL(server.url).search;
    const answer = await other.goto(`http://ringwall.example:${server.port}/${query}`);
    expect(answer?.status()).toBe(403);
    await rebound.close();
  });
});
