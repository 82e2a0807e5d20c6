import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { runCli } from "@ringwall/cli/testing";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { ConsoleProcess } from "../../support/browser/console-process.ts";
import { signIn } from "../../support/browser/test-provider.ts";
import { type OpenShop, openShop } from "./open-shop.ts";
import { startSharedConsoles } from "./shared-consoles.ts";

interface History {
  readonly commits: readonly { readonly sequence: number; readonly time: string }[];
  readonly versions: readonly { readonly version: number }[];
  readonly more: boolean;
}

interface Trace {
  readonly rollout: { readonly state: string; readonly hosts: number; readonly acked: number };
  readonly workloads: readonly { readonly id: string }[];
}

const ruleset = (port: number): string => `kind: Ruleset
name: bastion-to-db
scope: role=db-primary|db
rules:
  - name: maintenance
    peers: [{ workloads: role=bastion }]
    entries: [tcp/${port}]
`;

describe.skipIf(NO_BROWSER !== "")("the Changes screen", () => {
  let shop: OpenShop;
  let page: Page;

  async function apply(port: number, ...options: readonly string[]) {
    const file = join(shop.directory, "rules.yaml");
    await writeFile(file, ruleset(port));
    return shop.dev.run("apply", "-f", file, "-m", `Allow port ${port}`, ...options);
  }

  const open = (search: string) =>
    page.goto(`http://127.0.0.1:${shop.server.port}/?view=changes${search}`);
  const texts = (selector: string) => page.locator(selector).allTextContents();
  const listed = async () => (await texts(".commit-row .number")).map(Number);
  const history = (...options: readonly string[]) => shop.dev.read<History>("history", ...options);
  const numbers = ({ commits }: History) => commits.map(({ sequence }) => sequence);
  const head = async () => numbers(await history())[0] ?? 0;

  beforeAll(async () => {
    shop = await openShop({ isSeparate: true });
    page = shop.page;
    expect(await apply(5432, "--wait=60")).toMatchObject({ code: 0 });
    expect(await apply(6432, "--wait=60", "--author", "Alice")).toMatchObject({ code: 0 });
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  it("opens a commit by its id, as `show` does", async () => {
    const [{ id, sequence }] = (await history()).commits;
    await open(`&commit=${id.slice(0, 12)}`);
    await page.getByRole("heading", { name: `Commit ${sequence}`, exact: true }).waitFor();
    await open("&commit=latest");
    await page.locator(".note", { hasText: '"latest" is not a commit number or id' }).waitFor();
  });

  it("begins a commit with the lines of `show --flows`, and names the hosts of `trace`", async () => {
    const sequence = `${await head()}`;
    await open(`&commit=${sequence}`);
    await page.locator(".effect .basis", { hasText: "the 18 workloads" }).waitFor();
    const { stdout } = await shop.dev.run("show", sequence, "--flows", "--no-diff");
    const lines = stdout.slice(stdout.indexOf("opens ")).trimEnd().split("\n");
    expect(lines.join()).toMatch(/^opens 1,.*tcp\/6432,closes 1,.*tcp\/5432/);
    expect(await texts(".effect h3, .effect li")).toEqual(lines.map((line) => line.trim()));

    await page.locator(".hops").waitFor();
    const { workloads } = await shop.dev.read<Trace>("trace", sequence);
    expect(await texts(".host-names a")).toEqual(workloads.map(({ id }) => id));
    expect(workloads.length).toBeGreaterThan(0);
    const headings = await texts(".commit h2");
    expect(headings.map((text) => text.split(" ")[0])).toEqual([
      "Opened",
      "Hosts",
      "Changed",
      "Stages",
    ]);
  });

  it("keeps a time range in the URL, and lists the commits of `history` for it", async () => {
    const [newest, second] = (await history()).commits;
    const [since, until] = [second?.time ?? "", newest?.time ?? ""];
    const expected = numbers(await history("--since", since, "--until", until));
    expect(expected).toEqual([second?.sequence]);
    await open(`&since=${since}&until=${until}`);
    await expect.poll(listed).toEqual(expected);
    expect(await page.locator(".commit-row .wide time").textContent()).toMatch(
      /\d{4}, \d\d:\d\d:\d\d/,
    );

    await page.getByLabel("Time range").selectOption("24h");
    expect(page.url()).toMatch(/view=changes&since=24h$/);
    await expect.poll(listed).toEqual(numbers(await history("--since", "24h")));
    await page.getByLabel("Author").fill("alice");
    await expect.poll(listed).toEqual([newest?.sequence]);

    await open("&since=yesterday");
    await page.locator(".note", { hasText: '"yesterday" is not a time' }).waitFor();
  });

  it("takes an exact time in the browser's time zone", async () => {
    const tokyo = await shop.browser.newPage({ timezoneId: "Asia/Tokyo" });
    await tokyo.goto(shop.server.url);
    await tokyo.getByRole("link", { name: "Changes", exact: true }).click();
    await tokyo.getByLabel("Before").fill("2020-05-04T08:30");
    await tokyo.getByText("No commit matches.").waitFor();
    expect(new URL(tokyo.url()).searchParams.get("until")).toBe("2020-05-03T23:30Z");
    await tokyo.reload();
    expect(await tokyo.getByLabel("Before").inputValue()).toBe("2020-05-04T08:30");
    await tokyo.close();
  });

  it("lists the policy versions of a workload that is named by its address", async () => {
    await open("&since=1h");
    await page.getByLabel("Workload").fill("10.20.5.11");
    const { versions } = await history("db-1", "--since", "1h");
    await expect
      .poll(() => texts(".version-row .message"))
      .toEqual(versions.map(({ version }) => `version ${version}`));
    await page.locator(".event-row", { hasText: "registered or updated: db-1" }).waitFor();
    await page.getByLabel("Workload").fill("role=web");
    await page.locator(".note", { hasText: "workloads match role=web" }).waitFor();
  });

  it("warns of an offline host and names it, as `apply --wait` and `trace` do", async () => {
    await shop.dev.read("workload", "admit", "db-9", "app=shop", "env=prod", "role=db-primary");
    await expect.poll(async () => (await shop.dev.run("history", "db-9")).code).toBe(0);
    const { code, stderr } = await apply(7432, "--wait=2");
    expect([code, stderr]).toEqual([7, expect.stringContaining("db-9: offline")]);
    const trace = () => shop.dev.read<Trace>("trace");
    await expect.poll(async () => (await trace()).rollout.state).toBe("offline");
    const { hosts, acked } = (await trace()).rollout;
    const text = `${acked} of ${hosts} hosts; 1 offline`;
    expect((await shop.dev.run("trace")).stdout).toContain(`not converged: ${text}`);

    await open("");
    const status = page.locator(".commit-row").first().locator(".rollout", { hasText: text });
    expect(await status.getAttribute("class")).toBe("rollout warn");
    await open(`&commit=${await head()}`);
    await expect.poll(() => texts(".missing tbody a")).toEqual(["db-9"]);
  });

  it("stops waiting for a host that is removed, also for an older commit", async () => {
    const sequence = await head();
    await shop.dev.read("label", "web-2", "shelf=lower");
    await open(`&commit=${sequence}`);
    await page.locator(".missing", { hasText: "db-9" }).waitFor();
    await shop.dev.read("workload", "deregister", "db-9", "--override", "test");
    await page.locator(".commit-hosts .rollout.good").waitFor();
    await page.getByRole("heading", { name: "Removed since: 1" }).waitFor();
    const { stdout } = await shop.dev.run("trace", `${sequence}`);
    expect(stdout).toMatch(/db-9 .*removed since/);
    expect(stdout).not.toContain("not converged");
  });

  it("lists the joins, removals and revocations of `audit`, and folds a long run", async () => {
    await shop.dev.read("agent", "revoke", "web-2");
    await open("");
    const { records } = await shop.dev.read<{
      records: readonly { verb: string; target: string; outcome: string }[];
    }>("audit", "-n", "1000");
    const targets = (verb: string) =>
      records.flatMap((each) => (each.verb === verb && each.outcome === "done" ? each.target : []));
    await expect
      .poll(() => texts(".event-row .message"))
      .toEqual(
        expect.arrayContaining([
          ...targets("agent.revoke").map((id) => `revoked: ${id}`),
          `removed: ${targets("workload.deregister")}`,
          `admitted: ${targets("workload.admit")}`,
          `joined: ${targets("agent.join")}`,
        ]),
      );
    expect(await texts(".folded-events .target")).toEqual(targets("workload.report"));
    expect(await listed()).toEqual(numbers(await history()));
  });

  it("says so when a limit cuts a time range short", async () => {
    const cut = await shop.dev.run("history", "--since", "1h", "-n", "1");
    expect(cut.stderr).toContain("the time range has more entries");
    for (let round = 0; round < 50; round += 1)
      await shop.dev.read("label", "web-1", `round=${round}`);
    const all = await history("--since", "1h");
    expect([all.more, all.commits.length]).toEqual([
      false,
      (await history("-n", "999")).commits.length,
    ]);
    await open("&since=1h");
    await page.locator(".gap", { hasText: "are not shown yet" }).waitFor();
    await page.getByRole("button", { name: "Show older changes" }).click();
    await expect.poll(listed).toEqual(numbers(all));
    await page.locator(".event-row", { hasText: "revoked: web-2" }).waitFor();
    expect(shop.complaints).toEqual([]);
  });

  /** Opens the list, and checks that the socket carries a denial but no audit record. */
  async function expectNoEvents(guest: Page, url: string): Promise<void> {
    let received = "";
    guest.on("websocket", (socket) =>
      socket.on("framereceived", ({ payload }) => {
        received += payload.toString();
      }),
    );
    await guest.goto(url);
    await guest.locator(".events-note", { hasText: "are left out: your role" }).waitFor();
    await expect.poll(() => received).toContain("may not call audit.list");
    expect(received).not.toContain("workload.admit");
    expect(await guest.locator(".event-row").count()).toBe(0);
    await guest.close();
  }

  it("sends no audit record to a viewer's console, and says that they are left out", async () => {
    const [keys, folder] = [join(shop.directory, "state", "keys"), join(shop.directory, "viewer")];
    await shop.dev.read("operator", "add", "viewer", "--keys", keys, "--out", folder);
    const viewers = await ConsoleProcess.start(["--context", folder]);
    try {
      const guest = await shop.browser.newPage();
      await guest.goto(viewers.url);
      // The token URL redirects to the page.
      await guest.getByRole("navigation", { name: "Screens" }).waitFor();
      await expectNoEvents(guest, `http://127.0.0.1:${viewers.port}/?view=changes`);
    } finally {
      await viewers.stop();
    }
  });

  it("sends no audit record to a signed-in observer, although the console has an admin's keys", async () => {
    await using consoles = await startSharedConsoles();
    const admin = ["--context", join(consoles.shell.home, "ringwall-server/keys/admin")];
    // A new registrar answers reads before it owns the partitions.
    const admit = () => runCli([...admin, "workload", "admit", "db-9"]);
    await expect.poll(admit, { timeout: 90_000 }).toMatchObject({ code: 0 });
    const guest = await shop.browser.newPage({ ignoreHTTPSErrors: true });
    await guest.goto(consoles.proxied);
    await signIn(guest, "observer");
    await guest.locator(".account").waitFor();
    await expectNoEvents(guest, `${consoles.proxied}/?view=changes`);
  });

  it("computes the effect also while the registrar is down", async () => {
    const pid = shop.dev.pids.get("registrar") ?? Number.NaN;
    process.kill(pid, "SIGSTOP");
    try {
      await open("&commit=2");
      await page.locator(".effect .basis").waitFor({ timeout: 90_000 });
      expect(await texts(".effect h3")).toContain("opens 1");
    } finally {
      process.kill(pid, "SIGCONT");
    }
  });
});
