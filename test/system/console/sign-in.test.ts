import { readFileSync, statSync } from "node:fs";
import { join } from "node:path";
import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { findOperations } from "@ringwall/keys";
import { CALLS, ConsoleFrameSchema, PageCallKind, PageFrameSchema } from "@ringwall/wire";
import axe from "axe-core";
import type { Browser, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { launchBrowser, NO_BROWSER } from "../../support/browser/browser.ts";
import { CLIENT_SECRET, signIn } from "../../support/browser/test-provider.ts";
import { LIFETIME_MS, type SharedConsoles, send, startSharedConsoles } from "./shared-consoles.ts";

const HANDSHAKE = {
  connection: "Upgrade",
  upgrade: "websocket",
  "sec-websocket-version": "13",
  "sec-websocket-key": Buffer.alloc(16).toString("base64"),
};

let consoles: SharedConsoles;
let browser: Browser;

async function open(url: string): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  page.setDefaultTimeout(90_000);
  await page.goto(url);
  return page;
}

async function openAs(account: string, url: string): Promise<Page> {
  const page = await open(url);
  await signIn(page, account);
  await page.locator(".account").waitFor();
  return page;
}

/** Opens another tab of the same browser. */
async function openTab(page: Page, path: string): Promise<Page> {
  const [tab] = await Promise.all([
    page.waitForEvent("popup"),
    page.evaluate("void open('/auth/signed-out')"),
  ]);
  await tab.goto(new URL(path, page.url()).href);
  return tab;
}

/** Returns a function that expires the one session that the proxied console has started since. */
function watchSessions(): () => void {
  const timers = vi.spyOn(globalThis, "setTimeout");
  return () => {
    const expiries = timers.mock.calls.filter(([, delay]) => delay === LIFETIME_MS);
    expect(expiries).toHaveLength(1);
    timers.mockClear();
    expiries[0]?.[0]();
  };
}

/** Resolves when the tab's next socket has received something, and the console shows. */
async function reconnected(tab: Page): Promise<void> {
  await new Promise((resolve) =>
    tab.on("websocket", (socket) => socket.on("framereceived", resolve)),
  );
  await tab.locator(".account").waitFor();
}

async function cookieOf(page: Page): Promise<string> {
  const cookies = await page.context().cookies(page.url());
  return cookies.map(({ name, value }) => `${name}=${value}`).join("; ");
}

function heading(page: Page, name: string): Promise<void> {
  return page.getByRole("heading", { name }).waitFor();
}

async function violations(page: Page): Promise<string[]> {
  await page.evaluate(axe.source);
  return page.evaluate(async () => {
    const found = await (globalThis as unknown as { axe: typeof axe }).axe.run();
    return found.violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html}`);
  });
}

/** Checks that every file, an unknown path and the socket are refused to this cookie. */
async function expectNoData(origin: string, cookie: string): Promise<void> {
  for (const path of [...consoles.paths, "/socket", "/other", "//"]) {
    const { status, body } = await send(`${origin}${path}`, { cookie });
    expect([path, status]).toEqual([path, 403]);
    expect(body).toMatch(/<h1>(Sign in to the console|Your session has expired)<\/h1>/);
  }
  const socket = await send(`${origin}/socket`, { ...HANDSHAKE, origin, cookie });
  expect(socket).toMatchObject({ status: 403, body: "" });
}

/** Makes each call on a socket of the page. Returns "answered" or the failure's code, by verb. */
async function outcomes(page: Page, verbs: readonly string[], kind: PageCallKind) {
  const frames = verbs.map((verb, index) => {
    const body = { case: "begin", value: { verb, kind } } as const;
    return [...toBinary(PageFrameSchema, create(PageFrameSchema, { call: index + 1, body }))];
  });
  await page.evaluate(`new Promise((resolve) => {
    const socket = new WebSocket("wss://" + location.host + "/socket");
    const frames = (window.received = []);
    socket.binaryType = "arraybuffer";
    socket.onmessage = ({ data }) => frames.push([...new Uint8Array(data)]);
    socket.onclose = ({ code }) => (window.closeCode = code);
    socket.onopen = () => resolve(${JSON.stringify(frames)}.forEach((f) => socket.send(new Uint8Array(f))));
  })`);
  const found: Record<string, string> = {};
  const collect = async () => {
    for (const bytes of await page.evaluate<number[][]>("window.received")) {
      const { call, body } = fromBinary(ConsoleFrameSchema, Uint8Array.from(bytes));
      const verb = verbs[call - 1];
      if (verb !== undefined)
        found[verb] ??= body.case === "failure" ? body.value.code : "answered";
    }
    return Object.keys(found).length;
  };
  await expect.poll(collect).toBe(verbs.length);
  return found;
}

describe.skipIf(NO_BROWSER !== "")("the shared console", () => {
  beforeAll(async () => {
    [consoles, browser] = await Promise.all([startSharedConsoles(), launchBrowser()]);
  });
  afterEach(async () => {
    vi.restoreAllMocks();
    for (const context of browser.contexts()) await context.close();
  });
  afterAll(async () => {
    await browser?.close();
    await consoles?.[Symbol.asyncDispose]();
  });

  it("signs a user in, returns to the linked view, and signs out of every tab", {
    tags: "core",
  }, async () => {
    const { installed } = consoles;
    const page = await openAs("observer", `${installed}/?view=changes`);
    expect(page.url()).toBe(`${installed}/?view=changes`);
    expect(await page.locator(".account span").allTextContents()).toEqual([
      "observer@example.com",
      "observer",
    ]);
    expect(await violations(page)).toEqual([]);
    expect(await outcomes(page, ["flow.list"], PageCallKind.ONE)).toEqual({
      "flow.list": "answered",
    });
    const guarded = {
      name: expect.stringMatching(/^__Host-/),
      secure: true,
      httpOnly: true,
      sameSite: "Lax",
    };
    expect(await page.context().cookies(installed)).toMatchObject([guarded, guarded]);
    const cookie = await cookieOf(page);
    const [other] = await Promise.all([
      page.waitForEvent("popup"),
      page.evaluate("void open('/')"),
    ]);
    await other.locator(".account").waitFor();
    await page.getByRole("button", { name: "Sign out" }).press("Enter");
    await heading(page, "You have signed out");
    await other.getByRole("link", { name: "Sign in" }).waitFor();
    await expectNoData(installed, cookie);
  });

  it("sends no data without a session", { tags: "core" }, async () => {
    for (const origin of [consoles.installed, consoles.proxied]) {
      await expectNoData(origin, "");
      await expectNoData(origin, `__Host-ringwall-session-${new URL(origin).port}=guessed`);
    }
  });

  it("sends no data to a user of another group, who can then switch accounts", async () => {
    const page = await open(consoles.installed);
    for (const account of ["outsider", "paths", "nogroups"]) {
      await signIn(page, account);
      await page.getByText(`${account}@example.com is not in a group`).waitFor();
      const advice = page.getByText(/no "groups" claim.*Entra.*Google/);
      expect(await advice.count()).toBe(account === "nogroups" ? 1 : 0);
      await expectNoData(consoles.installed, await cookieOf(page));
      expect(await violations(page)).toEqual([]);
      await page.context().clearCookies({ domain: "localhost" });
    }
    await expect
      .poll(() => readFileSync(join(consoles.shell.home, "console.log"), "utf8"))
      .toContain('the provider sent "/staff", "/other/staff". To admit "/staff", list it');
    await signIn(page, "viewer");
    await page.locator(".account").waitFor();
  });

  it("ends open sockets and streams when the session expires", async () => {
    const { proxied } = consoles;
    const expire = watchSessions();
    const page = await openAs("observer", `${proxied}/?view=changes`);
    const cookie = await cookieOf(page);
    // Unlike the console's page, this one neither reloads nor closes its socket.
    const other = await openTab(page, "/other");
    expect(await outcomes(other, ["workload.watch"], PageCallKind.FOLLOW)).toEqual({
      "workload.watch": "answered",
    });
    // The provider's session has ended too, so the user must log in.
    await page.context().clearCookies({ domain: "localhost" });
    expire();
    await expect.poll(() => other.evaluate("window.closeCode")).toBe(1008);
    await heading(page, "Your session has expired");
    await expectNoData(proxied, cookie);
    await signIn(page, "observer");
    await page.locator(".account").waitFor();
    expect(page.url()).toBe(`${proxied}/?view=changes`);
  });

  it("signs every open tab in again silently, at its view and scroll position", async () => {
    const { proxied } = consoles;
    const expire = watchSessions();
    const page = await openAs("observer", `${proxied}/?view=changes`);
    const tabs = [
      page,
      await openTab(page, "/?view=ask"),
      await openTab(page, "/?view=workloads&filter=x"),
    ];
    for (const tab of tabs) await tab.locator(".account").waitFor();
    const urls = tabs.map((tab) => tab.url());
    await page.setViewportSize({ width: 600, height: 120 });
    await expect.poll(() => page.evaluate("scrollTo(0, 60), scrollY")).toBe(60);
    for (let round = 0; round < 3; round += 1) {
      const cookie = await cookieOf(page);
      const renewed = tabs.map(reconnected);
      expire();
      await Promise.all(renewed);
      expect(tabs.map((tab) => tab.url())).toEqual(urls);
      await expect.poll(() => page.evaluate("scrollY")).toBe(60);
      await expectNoData(proxied, cookie);
    }
    await page.getByRole("button", { name: "Sign out" }).press("Enter");
    for (const tab of tabs.slice(1)) await tab.getByRole("link", { name: "Sign in" }).waitFor();
  });

  it("empties a hidden tab when the session expires, and signs in when it is shown", async () => {
    const expire = watchSessions();
    const page = await openAs("observer", `${consoles.proxied}/?view=changes`);
    // A headless browser hides no tab.
    await page.evaluate('void Object.defineProperty(document, "hidden", { value: true })');
    expire();
    await expect.poll(() => page.evaluate("document.body.childElementCount")).toBe(0);
    await page.evaluate('void document.dispatchEvent(new Event("visibilitychange"))');
    await heading(page, "Changes");
  });

  it("lowers the role of a user, and then shuts them out, when their session expires", async () => {
    const { proxied, provider } = consoles;
    onTestFinished(() => provider.setGroups("observer", undefined));
    const expire = watchSessions();
    const page = await openAs("observer", proxied);
    provider.setGroups("observer", ["staff"]);
    expire();
    await page.locator(".account").getByText("viewer", { exact: true }).waitFor();
    const cookie = await cookieOf(page);
    provider.setGroups("observer", ["sales"]);
    expire();
    await heading(page, "You do not have access");
    for (const each of [cookie, await cookieOf(page)]) await expectNoData(proxied, each);
  });

  for (const role of ["viewer", "observer"]) {
    it(`limits every call of the ${role} role, although it has an admin's keys`, {
      tags: role === "viewer" ? "core" : [],
    }, async () => {
      const page = await openAs(role, consoles.proxied);
      const verbs = Object.keys(CALLS);
      const forwarded = findOperations(({ flags }) => flags.includes("console"));
      const streams = forwarded.filter((verb) => verb.endsWith(".watch"));
      const requests = forwarded.filter((verb) => !streams.includes(verb));
      const expected = (allowed: readonly string[]) =>
        Object.fromEntries(
          verbs.map((verb) => {
            if (!allowed.includes(verb)) return [verb, "refused"];
            if (verb === "audit.list") return [verb, "denied"];
            return [verb, role === "viewer" && verb.startsWith("flow.") ? "denied" : "answered"];
          }),
        );
      for (const kind of [PageCallKind.ONE, PageCallKind.ALL]) {
        expect(await outcomes(page, verbs, kind)).toEqual(expected(requests));
      }
      expect(await outcomes(page, verbs, PageCallKind.FOLLOW)).toEqual(expected(streams));
    });
  }

  it("refuses another Host or Origin, even with a session", { tags: "core" }, async () => {
    const origin = consoles.proxied;
    const cookie = await cookieOf(await openAs("viewer", origin));
    const status = async (path: string, headers: Record<string, string>, method?: string) =>
      (await send(`${origin}${path}`, { cookie, ...headers }, method)).status;
    for (const foreign of [
      { origin: "https://other.example" },
      { origin, host: "other.example" },
    ]) {
      expect(await status("/", foreign)).toBe(403);
      expect(await status("/socket", { ...HANDSHAKE, ...foreign })).toBe(403);
      expect(await status("/auth/sign-out", foreign, "POST")).toBe(403);
    }
    expect(await status("/socket", HANDSHAKE)).toBe(403);
    expect(await status("/auth/sign-out", {}, "POST")).toBe(403);
    expect(await status("/auth/sign-out", {})).toBe(404);
    expect(await status("/", { origin }, "POST")).toBe(405);
    expect(await status("/socket", { ...HANDSHAKE, origin })).toBe(101);
  });

  it("limits the sockets of one user", async () => {
    const page = await openAs("viewer", consoles.installed);
    await page.goto(`${consoles.installed}/other`);
    const opened = await page.evaluate<number>(`(async () => {
      for (let count = 0; count < 40; count += 1) {
        const socket = new WebSocket("wss://" + location.host + "/socket");
        const event = await new Promise((resolve) => (socket.onopen = socket.onerror = resolve));
        if (event.type === "error") return count;
      }
    })()`);
    expect(opened).toBeGreaterThan(0);
    expect(opened).toBeLessThanOrEqual(32);
  });

  it("accepts only the callback of a sign-in that this browser started", {
    tags: "core",
  }, async () => {
    const { installed } = consoles;
    const { headers } = await send(`${installed}/auth/sign-in`);
    const sent = new URL(headers.location ?? "");
    const { state, nonce, code_challenge_method } = Object.fromEntries(sent.searchParams);
    expect([code_challenge_method, nonce?.length]).toEqual(["S256", 43]);
    const own = headers["set-cookie"]?.[0]?.split(";")[0] ?? "";
    for (const [cookie, given, status] of [
      ["", state, 400],
      [own, "other", 400],
      [own, state, 403],
    ] as const) {
      const answer = await send(
        `${installed}/auth/callback?code=wrong&state=${given}&iss=${sent.origin}`,
        { cookie },
      );
      expect(answer).toMatchObject({ status, body: expect.stringContaining("Sign-in failed") });
      expect(answer.headers["set-cookie"]).toBeUndefined();
    }
    const log = () => readFileSync(join(consoles.shell.home, "console.log"), "utf8");
    await expect.poll(log).toContain('sign-in failed: the provider answered "invalid_grant"');
    expect(log()).not.toContain(CLIENT_SECRET);
  });

  it("stays on its own origin after sign-in, whatever the link says", async () => {
    const search = "?next=//other.example&redirect_uri=https://other.example";
    const page = await openAs("viewer", `${consoles.proxied}//other.example/${search}`);
    expect(page.url()).toBe(`${consoles.proxied}/${search}`);
  });

  it("gets an observer's keys that can be revoked, and private files, from `server init`", async () => {
    const { shell } = consoles;
    const folder = join(shell.home, "ringwall-server");
    expect(readFileSync(join(folder, "console.env"), "utf8")).not.toContain(CLIENT_SECRET);
    for (const file of ["console/client-secret", "console/tls.key", "keys/console/control.creds"]) {
      expect(statSync(join(folder, file)).mode & 0o077, file).toBe(0);
    }
    const { operators } = JSON.parse((await shell.run("ringwall operator list --json")).stdout);
    const { role, key } = operators.find(({ name }: { name: string }) => name === "console");
    expect(role).toBe("observer");
    expect((await shell.run(`ringwall operator revoke ${key}`)).code).toBe(0);
    const log = () => readFileSync(join(shell.home, "console.log"), "utf8");
    await expect.poll(log, { timeout: 120_000 }).toContain("NATS refuses the credentials");
  });
});
