import type { FlowRow } from "@ringwall/client";
import axe from "axe-core";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { NO_BROWSER } from "../../support/browser/browser.ts";
import { type OpenShop, openShop } from "./open-shop.ts";

const POLL = { timeout: 60_000, interval: 200 };
const OUTSIDE = "updates.example.net";

interface Flows {
  readonly flows: readonly FlowRow[];
  readonly otherDirection: readonly { readonly command: string; readonly flows: number }[];
}

interface Groups {
  readonly groups: readonly { callers: string[]; called: string[]; notAllowed: number }[];
}

describe.skipIf(NO_BROWSER !== "")("the console", () => {
  let shop: OpenShop;
  let page: Page;

  beforeAll(async () => {
    shop = await openShop({ hasSampleTraffic: true });
    ({ page } = shop);
  });

  afterAll(() => shop?.[Symbol.asyncDispose]());

  const open = (search: Record<string, string>) =>
    page.goto(`${new URL(page.url()).origin}/?${new URLSearchParams(search)}`);
  const texts = (selector: string) => () => page.locator(selector).allTextContents();
  const shownFlows = () =>
    page
      .locator(".flow-table tbody tr")
      .evaluateAll((rows) =>
        rows.map((row) =>
          [".from", ".to", ".port"].map((cell) => row.querySelector(cell)?.firstChild?.textContent),
        ),
      );
  const cellsOf = (flows: readonly FlowRow[]) =>
    flows.map(({ from, to, target, protocol }) => [from, to, protocol ?? target]);
  const flowsOf = (...args: string[]) => shop.dev.read<Flows>("flows", ...args);
  const workloadsOf = (filter: string) =>
    shop.dev
      .read<{ workloads: { id: string; agent: string; services: string[] }[] }>(
        "get",
        "workloads",
        "-l",
        filter,
      )
      .then(({ workloads }) => workloads);

  describe("has one filter syntax", () => {
    it.each([
      ["10.20.2.11", ["api-1"]],
      ["10.20.2.0/24", ["api-1", "api-2"]],
      ["FD00:20:2:0:0:0:0:0011", ["api-1"]],
      ["kube-n1", ["api-1", "cart-1"]],
      ["db-1 !stg", ["db-1"]],
      ["role=api !stg agent=VERSION", ["api-1", "api-2"]],
      ["stg-a", ["stg-api-1"]],
    ])("in which %j finds %j in every field and command", async (written, ids) => {
      const filter = written.replace("VERSION", (await workloadsOf("api-1"))[0]?.agent ?? "");
      const workloads = await workloadsOf(filter);
      expect(workloads.map(({ id }) => id)).toEqual(ids);
      await open({ view: "workloads" });
      await page.getByLabel("Filter").fill(filter);
      await expect.poll(texts("tr[data-index] a.workload"), POLL).toEqual(ids);

      const matrix = await shop.dev.read<Record<"callers" | "called", { key: string }[]>>(
        ...["matrix", "--group-by", "id", "--callers", filter, "--called", filter],
      );
      expect([...matrix.callers, ...matrix.called].map(({ key }) => key)).toEqual([...ids, ...ids]);
      await open({ view: "talk", by: "id", callers: filter, called: filter });
      await expect
        .poll(texts("tbody th"), POLL)
        .toEqual(ids.map((id) => expect.stringContaining(id)));
      await open({ view: "map", by: "id", called: filter, everywhere: "show" });
      const destinations = async () =>
        [...new Set((await texts(".edges button")()).map((edge) => edge.split(" → ")[1]))].sort();
      await expect.poll(destinations, POLL).toEqual(ids);

      const { flows: all } = await flowsOf();
      const received = (await flowsOf(filter)).flows;
      expect(received).toEqual(all.filter(({ to }) => ids.includes(to)));
      expect(received).not.toEqual([]);
      await open({ view: "flows", selector: filter });
      await expect.poll(shownFlows, POLL).toEqual(cellsOf(received));

      const services = [...new Set(workloads.flatMap((each) => each.services))].sort();
      await open({ view: "services", filter });
      await expect.poll(async () => (await texts("tbody th")()).sort(), POLL).toEqual(services);
    });

    it.each([
      ["stg", (from: string) => from.includes("stg")],
      ["kube-n1", (from: string) => ["api-1", "cart-1"].includes(from)],
      ["!metrics-1", (from: string) => from !== "metrics-1"],
    ])("in which %j selects the sources of flows", async (peer, isWanted) => {
      const { flows } = await flowsOf("--peer", peer);
      expect(flows).toEqual((await flowsOf()).flows.filter(({ from }) => isWanted(from)));
      expect(flows).not.toEqual([]);
      await open({ view: "flows", peer });
      await expect.poll(shownFlows, POLL).toEqual(cellsOf(flows.slice(0, 100)));
    });

    it("in which a whole id finds longer ids too, except in flows", async () => {
      expect((await workloadsOf("db-1")).map(({ id }) => id)).toEqual(["db-1", "stg-db-1"]);
      const { flows } = await flowsOf("db-1");
      expect(new Set(flows.map(({ to }) => to))).toEqual(new Set(["db-1"]));
      await open({ view: "flows", selector: "db-1" });
      await expect.poll(shownFlows, POLL).toEqual(cellsOf(flows));
    });

    it("in which the CLI says when it reads a word as part of an id", async () => {
      const stderrOf = async (...args: string[]) =>
        (await shop.dev.run(...args)).stderr.replace(/\s+/g, " ");
      expect(await stderrOf("flows", "--peer", "stg")).toContain('"stg" is read as part of an id');
      expect(await stderrOf("flows", "db-1")).not.toContain("part of an id");
      expect(await stderrOf("get", "workloads", "-l", "!stg")).toContain("write 'stg!=*'");
      expect(await workloadsOf("stg!=*")).toHaveLength((await workloadsOf("")).length);
    });

    it("in which a whole id is exact in groups of flows too", async () => {
      const { groups } = await shop.dev.read<Groups>("flows", "db-1", "--group-by", "env");
      expect(new Set(groups.flatMap(({ called }) => called))).toEqual(new Set(["prod"]));
      await open({ view: "flows", selector: "db-1", by: "env" });
      await expect
        .poll(texts(".groups .from"), POLL)
        .toEqual(groups.map(({ callers }) => callers[0] || "-"));
    });

    it("that also selects groups of flows, and none if no workload matches", async () => {
      const groupsOf = async (filter: string) =>
        (await shop.dev.read<Groups>("flows", filter, "--group-by", "role")).groups;
      const groups = await groupsOf("10.20.5.11");
      expect(new Set(groups.flatMap(({ called }) => called))).toEqual(new Set(["db-primary"]));
      await open({ view: "flows", selector: "10.20.5.11", by: "role" });
      await expect
        .poll(texts(".groups .from"), POLL)
        .toEqual(groups.map(({ callers }) => callers[0]));
      expect(await groupsOf("192.0.2.1")).toEqual([]);
      await page.getByLabel("Destinations").fill("192.0.2.1");
      await page.getByText(/^0 groups/).waitFor();
    });

    it.each([
      ["workloads", "filter"],
      ["talk", "callers"],
      ["map", "called"],
      ["flows", "selector"],
      ["flows", "peer"],
      ["services", "filter"],
    ])("and %s explains it, and refuses a bad address in %s", async (view, field) => {
      const { code, stderr } = await shop.dev.run("get", "workloads", "-l", "10.20.2.300");
      await open({ view, [field]: "10.20.2.300" });
      expect([code, stderr]).toEqual([
        2,
        expect.stringContaining((await page.locator(".wrong").textContent()) ?? ""),
      ]);
      await page.locator(".filter-help summary").press("Enter");
      await page.getByText("has no such label").waitFor();
    });

    it("that commands which change workloads do not take", async () => {
      for (const target of ["10.20.2.11", "stg", "node=kube-n1"]) {
        const { stderr } = await shop.dev.run("mode", target, "enforced");
        expect(stderr).toMatch(/must be followed by =|is not in the registry|nothing was written/);
      }
    });
  });

  describe("shows denied calls to the outside", () => {
    it("on the map, from where they lead to their flows and to Explain", async () => {
      const { groups } = await shop.dev.read<Groups>(
        "flows",
        "--outbound",
        "--not-allowed",
        "--group-by",
        "role",
      );
      const denied = groups.find(({ called }) => called[0] === OUTSIDE);
      await open({ view: "map", by: "role" });
      const edge = page.locator('.edges tr[data-kind="denied"]', {
        hasText: `payments (prod) → ${OUTSIDE}`,
      });
      expect(await edge.locator("td").last().textContent()).toBe(
        denied?.notAllowed.toLocaleString("en"),
      );
      await page.locator(".diagram .node", { hasText: OUTSIDE }).press("Enter");
      await page.locator(".panel").getByRole("link", { name: "443/tcp" }).press("Enter");
      const { flows } = await flowsOf(
        "role=payments",
        "--outbound",
        "--not-allowed",
        "--peer",
        OUTSIDE,
      );
      await expect.poll(shownFlows, POLL).toEqual(cellsOf(flows));
      await page.locator(".flow-table").getByRole("link", { name: "Explain" }).first().click();
      const asked = new URL(page.url()).searchParams;
      const ends = ["from", "to", "target"].map((name) => asked.get(name) ?? "");
      expect(ends).toEqual(["payments-1", `domain:${OUTSIDE}`, "443/tcp"]);
      expect((await shop.dev.run("explain", ...ends)).stdout).toMatch(/denied/i);
      await page
        .locator(".screen")
        .getByText(/denied/i)
        .first()
        .waitFor();
    });

    it("or says why the map has none", async () => {
      await open({ view: "map", by: "role", called: "env=prod" });
      await page.getByText("Calls to the outside are not drawn while Destinations").waitFor();
    });

    it.each([
      [{}, []],
      [{ peer: "payments-1" }, ["--peer", "payments-1"]],
      [{ selector: "role=payments", by: "role" }, ["role=payments", "--group-by", "role"]],
    ])("beside the denied inbound flows of %j, as the CLI does", async (search, args) => {
      const { code, stdout, stderr } = await shop.dev.run(
        "flows",
        "--not-allowed",
        "--json",
        ...args,
      );
      const { command = "", flows: count } =
        (JSON.parse(stdout) as Flows).otherDirection.at(-1) ?? {};
      expect([code, stderr]).toEqual([0, expect.stringContaining(command)]);
      const { flows } = await flowsOf(...command.split(" ").slice(2));
      expect(flows).toHaveLength(count ?? -1);
      expect(flows).toContainEqual(expect.objectContaining({ from: "payments-1", to: OUTSIDE }));
      await open({ view: "flows", verdict: "denied", ...search });
      const link = page.locator(".other-denials a").last();
      expect(await link.textContent()).toContain(`${count} outbound flow`);
      await link.click();
      await expect.poll(shownFlows, POLL).toEqual(cellsOf(flows));
    });

    it("in a panel that passes axe-core", async () => {
      await open({ view: "map", by: "role", from: "payments@prod", to: `outside:${OUTSIDE}` });
      await page.locator(".panel .denied-ports a").waitFor();
      await page.locator(".filter-help summary").click();
      await page.evaluate(axe.source);
      const found = await page.evaluate(
        "axe.run().then(({ violations }) => violations.map(({ id }) => id))",
      );
      expect([found, shop.complaints]).toEqual([[], []]);
    });
  });
});
