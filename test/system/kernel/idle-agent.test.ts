/** What real agents do while nothing changes, and that they still notice a change afterwards. */
import { writeFile } from "node:fs/promises";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runAsAdmin } from "../../support/cli/run-as-admin.ts";
import { HOST_KINDS, type HostKind, IdleHosts } from "../../support/kernel/idle-hosts.ts";
import { kernelSuite } from "./kernel-suite.ts";

/** Checks and readings come six times as often as usual. No other timer has these delays. */
const CHECK_MS = 4999;
const READING_MS = 9998;
const SPEED_UP = 6;
const CHECKS_IN_FOUR_MINUTES = 8;
const MINUTE_MS = 60_000;
const MAX_TIMERS = 50;
const DEADLINE_MS = 600_000;

kernelSuite("an idle agent", () => {
  let hosts: IdleHosts;

  /** Sums up the last minute. `timers` counts the checks at their usual pace, and leaves out flows. */
  function lastMinute(kind: HostKind) {
    const all = hosts.activity(kind);
    const recent = all.filter(({ atMs }) => atMs > (all.at(-1)?.atMs ?? 0) - MINUTE_MS);
    const named = (wanted: string) =>
      recent.flatMap((each) => (each.kind === wanted ? each.what : []));
    const delays = named("timer").map(Number);
    const checks = delays.filter((each) => each === CHECK_MS).length;
    const others = delays.filter((each) => each !== CHECK_MS && each !== READING_MS);
    const timers = others.length + checks / SPEED_UP;
    // A host with guests checks two tables.
    const rounds = kind === "plain" ? checks : checks / 2;
    return { programs: named("program"), rounds, timers, others: others.join() };
  }

  const shows = (text: string, ...args: string[]) =>
    eventually(
      `ringwall ${args.join(" ")} shows ${text}`,
      async () => (await runAsAdmin(hosts.plane, args)).output,
      (output) => output.includes(text),
      DEADLINE_MS,
    );

  beforeAll(async () => {
    const args = ["--drift-interval-ms", `${CHECK_MS}`, "--flow-interval-ms", `${READING_MS}`];
    hosts = await IdleHosts.open(args);
  }, DEADLINE_MS);

  afterAll(() => hosts?.[Symbol.asyncDispose]());

  it.each(HOST_KINDS)(
    "starts no program in four minutes' checks, and fires at most 50 timers a minute: %s",
    async (kind) => {
      await eventually(
        "a quiet minute",
        () => lastMinute(kind),
        ({ programs, rounds, timers }) =>
          programs.length === 0 && rounds >= CHECKS_IN_FOUR_MINUTES && timers <= MAX_TIMERS,
        DEADLINE_MS,
      );
    },
    2 * DEADLINE_MS,
  );

  it("reads the gauges of conntrack when it is scraped", async () => {
    expect(await hosts.host("plain").agent.page("/metrics")).toMatch(
      /conntrack_entries_limit\S* \d/,
    );
  });

  it("reports a new address", async () => {
    await hosts.host("plain").sh("ip address add 10.20.7.1/24 dev eth0");
    await shows("10.20.7.1", "get", "workloads", "plain", "--json");
  });

  it("reports a node's new route through its tunnel", async () => {
    await hosts.host("pods").sh("ip route add 10.33.1.0/24 dev overlay");
    await shows("10.33.0.0/23", "get", "workloads", "pods", "--json");
  });

  it("reports that a guest is masqueraded, and follows the guests file", async () => {
    await hosts.host("guests").sh("nft add rule ip nat out masquerade");
    await shows("masquerades it", "get", "workloads", "vm", "--json");
    await writeFile(hosts.host("guests").guestsFile, "vm: 10.30.0.9\n");
    await shows("10.30.0.9", "get", "workloads", "vm", "--json");
  });
});
