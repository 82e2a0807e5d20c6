import { createFlowSource, createGuestFlowSource } from "@ringwall/agent";
import type { FlowRow } from "@ringwall/client";
import { inNetns } from "@ringwall/devenv";
import { eventually } from "@ringwall/testkit";
import { expect, it, onTestFailed } from "vitest";
import { DnsPeer } from "../../support/dns/dns-peer.ts";
import { awaitRecording, flowTables } from "../../support/kernel/recorded-flows.ts";
import type { Host } from "../../support/lab/host.ts";
import { Lab } from "../../support/lab/lab.ts";
import { kernelSuite } from "./kernel-suite.ts";

const DEADLINE_MS = 120_000;
const SILENCE_MS = 300;
const [HOST, RESOLVER, GUEST] = ["10.20.6.11", "10.20.6.12", "10.30.0.2"];
const PORT = 4433;
const SIMULATED = "kind: Inventory\nname: shop\nselector: app=shop\nmode: simulation\n";
const SERVERS = {
  api: "198.18.0.1",
  moved: "198.18.1.1",
  other: "198.18.2.1",
  unnamed: "198.18.3.1",
};

/** A host with a guest, and a machine that stands for the resolver and the internet. */
async function addMachines(lab: Lab) {
  const host = await lab.addHost("hv", { addresses: [`${HOST}/24`], hasGuests: true });
  const outside = await lab.addHost("outside", { addresses: [`${RESOLVER}/24`] });
  const guest = await lab.addRoutedGuest("job", { host: "hv", address: GUEST });
  await host.sh(`ip route add 198.18.0.0/15 via ${RESOLVER}`);
  await outside.sh("ip route add local 198.18.0.0/15 dev lo");
  return { host, guest, outside };
}

kernelSuite("flows with names", () => {
  it("become rules that follow a name to its new address", { timeout: 400_000 }, async () => {
    await using lab = await Lab.start({ plane: { environment: { RINGWALL_GUARD: "7d" } } });
    const { plane } = lab;
    const { host, guest, outside } = await addMachines(lab);
    const peerOn = (machine: Host) => lab.use(new DnsPeer(machine.host.netns));
    const [server, onHost, onGuest] = [peerOn(outside), peerOn(host), peerOn(guest)];
    const serve = (address: string) =>
      server.call("setNames", {
        "api.shop.test": { cname: "edge.cdn.test" },
        "edge.cdn.test": { addresses: [address] },
        "other.shop.test": { addresses: [SERVERS.other] },
      });
    await serve(SERVERS.api);
    await server.call("serveDns", [RESOLVER]);
    await server.call("serveEcho", Object.values(SERVERS), PORT);
    await lab.admit("hv", "app=shop role=host");
    await lab.admit("job", "app=shop role=job", "hv");
    await lab.apply(SIMULATED);
    await host.listGuests({ job: GUEST });
    const agent = host.startAgent({
      wrapper: ["nice", "-n", "-5"],
      args: [
        ...["--addresses", HOST, "--flow-interval-ms", "1000"],
        ...["--dns-observe", "yes", "--dns-resolvers", RESOLVER],
      ],
    });
    onTestFailed(() => void process.stderr.write(agent.log));
    await lab.synced();
    const tables = await awaitRecording(host);

    const api = { resolver: RESOLVER, name: "api.shop.test", port: PORT };
    const flowsWith = async (peer: string, ...more: string[]): Promise<FlowRow[]> =>
      JSON.parse(await plane.must(["flows", "--outbound", "--peer", peer, "--json", ...more]))
        .flows;
    const call = async () => {
      for (const client of [onGuest, onHost]) await client.call("lookUp", api);
      return flowsWith("*.shop.test");
    };
    expect(
      await eventually("both flows have names", call, ({ length }) => length === 2, DEADLINE_MS),
    ).toMatchObject(
      ["hv", "job"].map((from) => ({
        from,
        to: api.name,
        names: [api.name],
        addresses: [`${SERVERS.api}/32`],
      })),
    );
    const suggested = await plane.ringwall(["suggest", "app=shop", "--outbound"]);
    // Only the guest needs a rule for DNS.
    expect(suggested.stdout.match(/peers:.*/g)).toEqual([
      `peers: [domain:${api.name}]`,
      `peers: [${RESOLVER}/32]`,
      `peers: [domain:${api.name}]`,
    ]);
    expect(suggested.stderr).not.toContain("--dns-observe");
    await plane.must(["apply", "-f", "-"], suggested.stdout);
    const enforce = ["mode", "app=shop", "enforced", "--expect", "2", "--expect-closed", "2"];
    const enforced = await plane.must([
      ...enforce,
      "--override",
      "the hosts are new",
      "--wait=120",
      "--json",
    ]);
    expect(JSON.parse(enforced).seen).toMatchObject({ brokenCount: 0 });

    await serve(SERVERS.moved);
    const closed = [SERVERS.other, SERVERS.unnamed];
    expect(await onGuest.call("reach", [SERVERS.moved], PORT, SILENCE_MS)).toEqual([]);
    for (const client of [onGuest, onHost]) {
      expect(await client.call("lookUp", api)).toMatchObject({ reached: [SERVERS.moved] });
      await client.call("lookUp", { resolver: RESOLVER, name: "other.shop.test" });
      expect(await client.call("reach", closed, PORT, SILENCE_MS)).toEqual([]);
    }
    const notAllowed = () => flowsWith("198.18.2.0/23", "--not-allowed");
    const rows = await eventually(
      "the denied flows are listed",
      notAllowed,
      ({ length }) => length === 4,
      DEADLINE_MS,
    );
    expect(new Set(rows.map(({ to, verdict }) => `${to} ${verdict}`))).toEqual(
      new Set(["other.shop.test NOT_ALLOWED", `${SERVERS.unnamed} UNKNOWN`]),
    );
    const listing = await plane.must(["flows", "--outbound"]);
    expect(listing).toMatch(/198\.18\.3\.1 .* unknown: no name recorded/);
    expect((await plane.ringwall(["suggest", "app=shop", "--outbound"])).stderr).toContain(
      "--dns-observe yes",
    );

    const renamed = suggested.stdout.replaceAll(api.name, "new.shop.test");
    const { code, stderr } = await plane.ringwall(["apply", "-f", "-"], renamed);
    expect(code).toBe(3);
    expect(stderr).toContain(`job called ${api.name} (${SERVERS.api}/32) at ${PORT}/udp `);
    expect(stderr).toContain(`may or may not match: ${SERVERS.unnamed}/32`);
    expect(await flowTables(host)).toEqual(tables);
  });

  it("get more room for single addresses once names are learned, without a gap", {
    timeout: 240_000,
  }, async () => {
    await using lab = await Lab.start();
    const { host, guest } = await addMachines(lab);
    const names = { isActive: false, namesOf: async () => new Map() };
    const nowS = () => Math.floor(Date.now() / 1000);
    const startReader = async (hasGuests: boolean) => {
      const nft = inNetns(host.host.netns, ["nft"]);
      const options = {
        workload: "hv",
        stateDir: host.directory,
        nft,
        names,
        hasGuests,
        localAddresses: () => [],
      };
      const { outbound } = await createFlowSource({ ...options, alwaysAccept: [] });
      const { kernel } = await createGuestFlowSource(options);
      kernel.setPrefixes([`${GUEST}/32`]);
      return async () => {
        const own = (await outbound?.kernel.read(nowS))?.reading.members;
        const guests = (await kernel.read(nowS)).reading.addresses.get(`outbound ${GUEST}`);
        return [own ?? [], [...(guests?.entries.values() ?? [])]].map(
          (flows) =>
            flows.filter(({ length, protocol }) => length === 32 && protocol === 17).length,
        );
      };
    };
    const crawl = async (count: number, port: number) => {
      const script = `const socket = require("node:dgram").createSocket("udp4");
        const send = (n) => n === ${count} ? socket.close() :
          socket.send("x", ${port}, "198.19." + (n >> 8) + "." + (n & 255), () => setImmediate(send, n + 1));
        send(0);`;
      for (const machine of [host, guest]) await machine.sh(`"${process.execPath}" -e '${script}'`);
    };
    const read = await startReader(false);
    await read();
    const tables = await flowTables(host);
    await crawl(4500, 1);
    expect(await read()).toEqual([512, 4096]);
    names.isActive = true;
    await read();
    await crawl(100, 2);
    expect(await read()).toEqual([612, 4196]);
    names.isActive = false;
    for (const hasGuests of [false, true, true])
      expect(await (await startReader(hasGuests))()).toEqual([612, 4196]);
    expect(await flowTables(host)).toEqual(tables);
  });
});
