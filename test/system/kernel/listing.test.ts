/** Listing and monitoring a table, and what an old nft needs. */
import { execFileSync } from "node:child_process";
import { inNetns, Netlab } from "@ringwall/devenv";
import { TableDriver } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { addressTable } from "../../support/kernel/batch-cases.ts";
import { manyAddresses } from "../../support/kernel/busy-tables.ts";
import { readNftListing } from "../../support/kernel/nft-listing.ts";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { LAYOUTS } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NO_DRIFT = { repaired: 0, detail: "" };
const PEERS = ["0.0.0.0/8", "198.51.100.1/32", "255.0.0.0/8", "2001:db8::1/128", "ffff::/16"];

/** A launcher for an nft that claims to be 1.0.2. */
const OLD_HOST = `if [ "$2" = --version ]; then echo "nftables v1.0.2 (Lester Gooch)"; else exec "$@"; fi`;
const LIST = `const { TableDriver } = await import("${import.meta.resolve("@ringwall/nftables")}");
  const listing = new TableDriver({ table: "inet plain" }).lister.listFull();
  console.log(await listing.then((live) => live.frame.size, (error) => error.message));`;

kernelSuite("listing a table", () => {
  let lab: Netlab;
  let netns: string;
  const nft = (script: string) => runIn(netns, ["nft", "-f", "-"], `${script}\n`);
  const command = (...launcher: string[]) => inNetns(netns, [...launcher, "nft"]);
  const onOldHost = () => command("sh", "-c", OLD_HOST, "sh");
  const listerOf = (table: string) => new TableDriver({ table, nft: command() }).lister;

  beforeAll(async () => {
    lab = await Netlab.open("li");
    ({ netns } = await lab.addHost("host", []));
  });

  afterAll(() => lab?.[Symbol.asyncDispose]());

  it.each(LAYOUTS)(
    "finds no drift in $name, with maps that fit the nft version",
    async ({ build }) => {
      const table = build(PEERS);
      for (const [runs, unwanted] of [
        [onOldHost(), /typeof .* : verdict/],
        [command(), /type .* : verdict/],
      ] as const) {
        const driver = new TableDriver({ table: table.name, nft: runs });
        expect(await driver.install(table)).toMatchObject({ ok: true });
        expect(await driver.repair(table)).toEqual(NO_DRIFT);
        expect(await nft(`list table ${table.name}`)).not.toMatch(unwanted);
      }
    },
  );

  it("decodes elements as nft prints them", async () => {
    await nft(`table inet kinds {
      chain target { }
      set flows { type ipv6_addr . inet_proto . inet_service; counter; elements = { fd00::1:0:0:2 . 17 . 443 counter packets 5000000000 bytes 1 }; }
      set links { type ifname . ether_addr . ipv4_addr; elements = { "eth0" . 02:00:0a:ff:00:01 . 10.0.0.1 comment "vm" }; }
      map marks { type mark : verdict; elements = { 258 : goto target }; }
      map drops { type ipv4_addr : verdict; elements = { 10.0.0.1 : drop }; }
      set ranges { type ipv4_addr; flags interval; elements = { 10.0.0.3-10.0.1.8, 250.0.0.1-255.255.255.255 }; }
    }`);
    const json = await runIn(netns, ["nft", "-j", "-n", "list table inet kinds"]);
    const [dumped, printed] = [await listerOf("inet kinds").listFull(), readNftListing(json)].map(
      ({ members }) =>
        JSON.parse(
          JSON.stringify([...members], (key, value) => (key === "bytes" ? undefined : value)),
        ),
    );
    expect(dumped).toHaveLength(5);
    expect(dumped).toEqual(printed);
  });

  it("tells rules apart by everything except their counts", async () => {
    const frameOf = async (contents: string) => {
      await nft(`flush ruleset; table inet rules { chain input { ${contents}; }; }`);
      return (await listerOf("inet rules").listTerse())?.frame;
    };
    const frame = await frameOf("tcp dport { 1, 3 } counter drop");
    expect(await frameOf("tcp dport { 3, 1 } counter packets 4 bytes 9 drop")).toEqual(frame);
    for (const other of [
      "tcp dport { 1, 4 } counter drop",
      "tcp dport != { 1, 3 } counter drop",
      "tcp sport { 1, 3 } counter drop",
      "tcp dport { 1, 3 } counter accept",
      "tcp dport { 1, 3 } counter drop; }; counter added { packets 0 bytes 0",
    ]) {
      expect(await frameOf(other), other).not.toEqual(frame);
    }
  });

  it("needs only CAP_NET_ADMIN, and says so if that is missing", async () => {
    await nft("add table inet plain");
    const listWith = (capabilities: string) =>
      runIn(
        netns,
        ["setpriv", `--bounding-set=${capabilities}`, process.execPath, "--input-type=module"],
        LIST,
      );
    expect((await listWith("-all,+net_admin")).trim()).toBe("1");
    expect(await listWith("-all")).toMatch(/^the table can't be listed: .* CAP_NET_ADMIN/);
  });

  it("checks the whole table after the kernel has dropped events", async () => {
    const table = addressTable("inet flooded", ["10.0.0.1"]);
    const driver = new TableDriver({ table: table.name, nft: command() });
    let reports = 0;
    onTestFinished(
      driver.watch(() => {
        reports += 1;
      }),
    );
    await driver.install(table);
    expect(await driver.repair(table)).toEqual(NO_DRIFT);
    const elements = manyAddresses(60_000).join();
    const flood = `table inet flood { set s { type ipv4_addr; elements = { ${elements} }; }; }\n`;
    const [binary, ...args] = command();
    // This process reads no event meanwhile, so the socket is full when its table is changed.
    for (const input of [
      ...Array(10).fill(`table inet flood\ndelete table inet flood\n${flood}`),
      "flush set inet flooded hosts4\n",
    ])
      execFileSync(binary, [...args, "-f", "-"], { input });
    expect((await driver.repair(table)).detail).toContain("set hosts4 differs");
    await eventually("the loss is reported", () => reports > 0);
    const before = reports;
    await nft("add chain inet flooded later");
    await eventually("a later change is reported", () => reports > before);
  });
});
