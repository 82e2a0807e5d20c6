/** The two ways of listing a table, netlink and nft, and what an old nft needs. */
import { inNetns, Netlab } from "@ringwall/devenv";
import { canReadNetlink, TableDriver } from "@ringwall/nftables";
import { eventually } from "@ringwall/testkit";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runIn } from "../../support/kernel/packet-probes.ts";
import { LAYOUTS } from "../../support/kernel/table-layouts.ts";
import { kernelSuite } from "./kernel-suite.ts";

const NO_DRIFT = { repaired: 0, detail: "" };
const PEERS = ["0.0.0.0/8", "198.51.100.1/32", "255.0.0.0/8", "2001:db8::1/128", "ffff::/16"];

/** A launcher for a host that has no Perl, and whose nft claims to be 1.0.2. */
const OLD_HOST = `[ "$1" = nft ] || exit 127
  if [ "$2" = --version ]; then echo "nftables v1.0.2 (Lester Gooch)"; else exec "$@"; fi`;
/** A launcher with the privileges of the agent's systemd unit. */
const UNPRIVILEGED = ["setpriv", "--reuid=65534", "--no-new-privs"];
const NET_ADMIN = ["--inh-caps=+net_admin", "--ambient-caps=+net_admin"];

kernelSuite("listing a table", () => {
  let lab: Netlab;
  let netns: string;
  const nft = (script: string) => runIn(netns, ["nft", "-f", "-"], `${script}\n`);
  const command = (...launcher: string[]) => inNetns(netns, [...launcher, "nft"]);
  const onOldHost = () => command("sh", "-c", OLD_HOST, "sh");
  const listerOf = (table: string, runs = command()) =>
    new TableDriver({ table, nft: runs }).lister;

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
    const [dumped, printed] = await Promise.all(
      [command(), onOldHost()].map(async (runs) => {
        const members = [...((await listerOf("inet kinds", runs).listFull())?.members ?? [])];
        return JSON.parse(
          JSON.stringify(members, (key, value) => (key === "bytes" ? undefined : value)),
        );
      }),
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
    const permitted = command(...UNPRIVILEGED, ...NET_ADMIN);
    expect(await canReadNetlink(permitted)).toBe(true);
    expect(await listerOf("inet plain", permitted).listFull()).toBeDefined();
    await expect(listerOf("inet plain", command(...UNPRIVILEGED)).listFull()).rejects.toMatchObject(
      { isPermissionDenied: true },
    );
  });

  it("monitors with nft on a host without Perl", async () => {
    expect(await canReadNetlink(onOldHost())).toBe(false);
    let isReported = false;
    const unwatch = new TableDriver({ table: "inet watched", nft: onOldHost() }).watch(() => {
      isReported = true;
    });
    await eventually("the monitor reports a change", async () => {
      await nft("table inet watched { chain input { counter; }; }");
      return isReported;
    }).finally(unwatch);
  });
});
