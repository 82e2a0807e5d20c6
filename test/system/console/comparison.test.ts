import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { PROBLEMS } from "@ringwall/problems";
import { derivedSeed, SeededRandom } from "@ringwall/testkit";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { SEED } from "../../support/seed.ts";
import { type OpenShop, openShop } from "./open-shop.ts";

const ROLES = ["web", "api", "cart", "cache", "batch", "db-primary", "db-replica", "metrics"];
const HOSTS = ["web-1", "web-2", "api-1", "cache-1", "batch-1", "db-1", "db-2", "stg-web-1"];
const PORTS = [22, 443, 5432, 6379, 8080, 8444];
const MODES = ["enforced", "simulation", "visibility"];
const OVERRIDE = ["--override", "test", "--wait=120"];
const RANDOM_CHANGES = 6;
const LATER_COMMITS = 20;
const WAIT = { timeout: 120_000, interval: 1_000 };

interface Flow {
  readonly from: string;
  readonly to: string;
  readonly target: string;
  readonly verdict: string;
}

interface FlowGroup {
  readonly callers: readonly string[];
  readonly called: readonly string[];
  readonly notAllowed: number;
}

/** What the CLI said about a commit when it made it. */
interface Made {
  readonly what: string;
  readonly sequence: number;
  readonly connections: unknown;
  readonly hosts: readonly string[];
}

describe.skipIf(NO_BROWSER !== "").each([0, 1])(
  `the console answers as the CLI does, on estate %i of seed ${SEED}`,
  { timeout: 600_000 },
  (round) => {
    const random = new SeededRandom(derivedSeed(SEED, `console ${round}`));
    const pick = <Item>(items: readonly Item[]) => items[random.below(items.length)] as Item;
    const made: Made[] = [];
    const quarantined = pick(["web-2", "db-2", "batch-1"]);
    let shop: OpenShop;
    let page: Page;

    const open = (search: Record<string, string>) =>
      page.goto(`${new URL(page.url()).origin}/?${new URLSearchParams(search)}`);
    const texts = (selector: string) => page.locator(selector).allTextContents();
    const tableOf = (selector: string) =>
      page
        .locator(`${selector} tbody tr`)
        .evaluateAll((rows) => rows.map((row) => [...row.children].map((c) => c.textContent)));
    const hostsOf = async (sequence: number) => {
      const trace = await shop.dev.read<{ workloads: { id: string }[] }>("trace", `${sequence}`);
      return trace.workloads.map(({ id }) => id);
    };

    async function change(...args: readonly string[]): Promise<void> {
      const { connections } = await shop.dev.read<{ connections?: unknown }>(...args);
      const { commits } = await shop.dev.read<{ commits: { sequence: number }[] }>("history");
      const sequence = commits[0]?.sequence ?? 0;
      if (sequence === (made.at(-1)?.sequence ?? 1)) return;
      made.push({ what: args.join(" "), sequence, connections, hosts: await hostsOf(sequence) });
    }

    async function apply(ruleset: { readonly name: string } & Record<string, unknown>) {
      const file = join(shop.directory, `${ruleset.name}.yaml`);
      await writeFile(file, JSON.stringify({ kind: "Ruleset", ...ruleset }));
      await change("apply", "-f", file, ...OVERRIDE);
    }

    function randomChange(at: number): Promise<void> {
      const rule = { peers: [`role=${pick(ROLES)}`], ports: [pick(PORTS)] };
      const ruleset = { name: `random-${at}`, scope: `role=${pick(ROLES)} env=prod` };
      return pick([
        () => change("mode", pick(HOSTS), pick(MODES), ...OVERRIDE),
        () => apply({ ...ruleset, rules: [rule] }),
        () => apply({ ...ruleset, outbound: [rule] }),
        () => apply({ ...ruleset, tier: "admin", rules: [{ ...rule, action: "deny" }] }),
      ])();
    }

    beforeAll(async () => {
      shop = await openShop({ hasSampleTraffic: true });
      ({ page } = shop);
      // A host that stays enforced, although no document says so any more.
      await change("label", "db-3", "role=batch", ...OVERRIDE);
      await apply({
        name: "ssh",
        scope: "role=batch",
        rules: [{ peers: ["0.0.0.0/0"], ports: [22] }],
      });
      await change("mode", "db-3", "visibility", ...OVERRIDE);
      // A denial that only the source records, and one that only the second caller of a route meets.
      await apply({
        name: "cart-out",
        scope: "role=cart env=prod",
        outbound: [{ peers: ["role=cache"], ports: [6379] }],
      });
      await apply({
        name: "not-api-2",
        tier: "admin",
        scope: "role=payments",
        rules: [{ action: "deny", peers: ["10.20.2.12/32", "role=typo"], ports: [8444] }],
      });
      for (let at = 0; at < RANDOM_CHANGES; at += 1) await randomChange(at);
      await change("quarantine", quarantined, "--wait=120");
    }, 900_000);

    afterAll(() => shop?.[Symbol.asyncDispose]());

    it("for each commit's effect and hosts, also after a restart and more commits", async () => {
      await shop.dev.crash("control-plane");
      await expect
        .poll(async () => (await shop.dev.run("status")).stdout, WAIT)
        .toContain("converged");
      const file = join(shop.directory, "spare.yaml");
      for (let at = 0; at < LATER_COMMITS; at += 1) {
        await writeFile(file, `{ kind: AddressGroup, name: spare, cidrs: [192.0.2.${at}] }`);
        await shop.dev.read("apply", "-f", file);
      }
      expect(made.filter(({ connections }) => connections).length).toBeGreaterThanOrEqual(5);
      for (const { what, sequence, connections, hosts } of made) {
        const show = ["show", `${sequence}`, "--flows", "--no-diff"];
        const shown = await shop.dev.read<{ connections: unknown }>(...show);
        if (connections !== undefined) expect(shown.connections, what).toEqual(connections);
        await open({ view: "changes", commit: `${sequence}` });
        await page.locator(".effect .basis").waitFor();
        const lines = await texts(".effect h3, .effect li");
        const printed = (await shop.dev.run(...show)).stdout
          .replaceAll("`", "")
          .replace(/\s+/g, " ");
        for (const line of lines) expect(printed, what).toContain(line.replace(/\s+/g, " ").trim());
        await page.locator(".hops").waitFor();
        expect(await hostsOf(sequence), what).toEqual(hosts);
        await expect.poll(() => texts(".host-names a"), WAIT).toEqual(hosts);
      }
    });

    it("for the matrix, with the destinations outside the fleet", async () => {
      await open({ view: "talk", by: "role" });
      await page.locator("table.matrix").waitFor();
      const { cells } = await shop.dev.read<{
        cells: { pairs: number; of: number; partly: number }[][];
      }>("matrix");
      const wanted = cells.map((row) =>
        row.map(({ pairs, of, partly }) => {
          if (pairs === 0) return of === 0 ? "nobody" : "none";
          return pairs === of && partly === 0 ? "all" : "some";
        }),
      );
      const shown = await page
        .locator("table.matrix tbody tr")
        .evaluateAll((rows) =>
          rows.map((row) =>
            [...row.querySelectorAll("td")].map(
              (cell) => /class="[^"]*\b(all|some|none|nobody)\b/.exec(cell.outerHTML)?.[1],
            ),
          ),
        );
      expect(shown.filter((row) => row.length > 0)).toEqual(wanted);

      const outside = await tableOf(".outside");
      expect(outside).toContainEqual(["payments", "api.payments.example.com", "all", "443/tcp"]);
      const printed = (await shop.dev.run("matrix")).stdout.replace(/ +/g, " ");
      for (const [, ...line] of outside) expect(printed).toContain(line.join(" "));
    });

    it("for the map's edges, and the flows behind a denied one", async () => {
      const differences = async () => {
        await open({
          view: "map",
          by: "role",
          everywhere: "show",
          unused: "hide",
          callers: "env=prod",
          called: "env=prod",
        });
        await page.locator(".edges tbody tr").first().waitFor();
        const shown = new Map(
          await page
            .locator(".edges tbody tr")
            .evaluateAll((rows) =>
              rows.map((row) => [row.children[0]?.textContent, row.dataset.kind] as const),
            ),
        );
        const wanted = new Map<string, string>();
        for (const more of [[], ["--outbound", "--not-allowed"]]) {
          const { groups } = await shop.dev.read<{ groups: FlowGroup[] }>(
            "flows",
            "--group-by",
            "role,env",
            ...more,
          );
          for (const { callers, called, notAllowed } of groups) {
            if (callers[1] !== "prod" || called[1] !== "prod") continue;
            const name = `${callers[0]} → ${called[0]}`;
            if (notAllowed > 0) wanted.set(name, "denied");
            else if (more.length === 0 && !wanted.has(name)) wanted.set(name, "used");
          }
        }
        const names = new Set([...shown.keys(), ...wanted.keys(), "cart → payments"]);
        return [...names].filter(
          (name) => !shown.has(name) || shown.get(name) !== wanted.get(name ?? ""),
        );
      };
      await expect.poll(differences, WAIT).toEqual([]);

      await page
        .locator(".edges tbody tr", { hasText: "cart → payments" })
        .getByRole("button")
        .click();
      await page.locator(".denied-ports").waitFor();
      await page.getByRole("link", { name: "Show flows" }).click();
      await page.locator(".flows tbody tr", { hasText: "denied" }).first().waitFor();
    });

    it.each(["inbound", "outbound"])("for the verdicts of %s flows", async (direction) => {
      const option = direction === "outbound" ? ["--outbound"] : [];
      for (const workload of ["cart-1", quarantined, pick(HOSTS)]) {
        const differences = async () => {
          const { flows } = await shop.dev.read<{ flows: Flow[] }>(
            "flows",
            "--workload",
            workload,
            ...option,
          );
          await open({ view: "flows", workload, direction });
          if (flows.length > 0) await page.locator(".flows tbody tr").first().waitFor();
          const rows = (await tableOf(".flows")).map((cells) => cells.join(" "));
          if (rows.length !== flows.length) return rows;
          return flows.filter(({ from, to, target, verdict }, at) => {
            const row = rows[at] ?? "";
            const isSame = [from, to, target].every((part) => row.includes(part));
            return !isSame || /denied|not allowed/.test(row) !== (verdict === "NOT_ALLOWED");
          });
        };
        await expect.poll(differences, WAIT).toEqual([]);
      }
    });

    it("for the warnings of each caller of a route", async () => {
      const { workloads } = await shop.dev.read<{
        workloads: { id: string; outbounds: string[] }[];
      }>("get", "workloads");
      for (const service of ["shop/payments", "shop/database", "shop/api", "shop/cache"]) {
        await open({ view: "services", id: service });
        await page.locator(".route").first().waitFor();
        const routes = await page.locator(".route").evaluateAll((cards) =>
          cards.map((card) => ({
            callers: [...card.querySelectorAll(".callers a")].map((each) => each.textContent),
            warnings: [...card.querySelectorAll("p.warn")].map((each) => each.textContent ?? ""),
          })),
        );
        for (const { id } of workloads.filter(({ outbounds }) => outbounds.includes(service))) {
          const { warnings = [] } = routes.find(({ callers }) => callers.includes(id)) ?? {};
          const own = warnings.flatMap((text) => {
            const [, ids, message = ""] = /^(?:For (.*?): )?(.*)\.$/.exec(text) ?? [];
            return ids?.split(", ").includes(id) === false ? [] : message.toLowerCase();
          });
          const explained = await shop.dev.read<{ warnings: { message: string }[] }>(
            "explain",
            "route",
            id,
            service,
          );
          const wanted = explained.warnings.map(({ message }) => message.toLowerCase());
          expect(own.sort(), `${id} ${service}`).toEqual(wanted.sort());
          if (id === "api-2" && service === "shop/payments") expect(own).not.toEqual([]);
        }
      }
    });

    it("for the problems, and a quarantine fails no check", async () => {
      await open({});
      await page.locator(".needs li", { hasText: "role=typo" }).waitFor();
      const { stdout } = await shop.dev.run("status");
      const issues = await page.locator(".needs li").evaluateAll((items) =>
        items.map((item) => ({
          title: item.querySelector(".kind")?.lastChild?.textContent,
          subject: item.querySelector(".subject")?.textContent ?? "",
        })),
      );
      expect(issues).toContainEqual({ title: "Quarantine", subject: quarantined });
      const topicOf = (wanted: unknown) =>
        Object.values(PROBLEMS).find(({ title }) => title === wanted)?.topic;
      const printed = stdout.match(/^\S.*(?:\n {15}.*)*?\n {15}→.*/gm) ?? [];
      expect(new Set(issues.map(({ title }) => topicOf(title)))).toEqual(
        new Set(printed.map((lines) => lines.slice(0, 15).trim())),
      );
      for (const { subject } of issues) expect(stdout).toContain(subject);
      expect((await texts(".needs")).join()).not.toContain("`");
      expect((await shop.dev.run("status", "--check")).code).toBe(0);

      await open({ view: "workloads", filter: "quarantined" });
      await expect.poll(() => texts("tr:has(.quarantined) .workload")).toEqual([quarantined]);
      expect(await texts("tr[data-index] .workload")).toEqual([quarantined]);
    });
  },
);
