import { connectBus, type RunningService, serviceOptions, startService } from "@ringwall/bus";
import { WIDE_SET_PREFIX } from "@ringwall/rendered";
import { eventually, startNats } from "@ringwall/testkit";
import { Presence } from "@ringwall/wire";
import { expect, it, onTestFinished } from "vitest";
import { rendererService } from "../index.ts";
import { lastBody, RendererHarness } from "../testing/renderer-harness.ts";

const rule = (name: string) =>
  `  - {name: ${name}, peers: [{workloads: app=${name}}], entries: [{protocol: tcp}]}\n`;
const RULESET = `kind: Ruleset\nname: db\nscope: app=db\nrules:\n${rule("web")}${rule("crowd")}`;

// A guest gets the members that its wide sets had last, and none that come later.
it.each(["host", "guest"])(
  "delivers removals to a %s whose policy exceeds a limit, also after a restart",
  async (kind) => {
    const nats = await startNats();
    const bus = await connectBus({ ...nats.access, name: "test" });
    let service: RunningService | undefined;
    onTestFinished(async () => {
      await service?.stop();
      await bus.close();
      await nats.stop();
    });
    const plane = await new RendererHarness(bus).open();
    const start = () => {
      const flags = [...nats.flags, "--instance", "one", "--env", "prod"];
      const options = serviceOptions(flags, { RINGWALL_LOG_LEVEL: "silent" }, rendererService.own);
      const own = { ...options.own, wideGuests: 1 };
      return startService({
        ...rendererService,
        createsStreams: true,
        options: { ...options, own },
      });
    };
    const web = (n: number, presence = Presence.LIVE) =>
      plane.workload(`web-${n}`, { labels: { app: "web" }, addresses: [`10.0.0.${n}`], presence });
    const latest = async () => {
      const batches = await plane.batches();
      const digest = lastBody(batches, "db") ?? "";
      const rules = digest.length === 64 ? (await plane.policy(digest)).inboundRules : [];
      const peers = rules.flatMap(({ peerCidrs }) => peerCidrs.map((peer) => peer.slice(7, -3)));
      const isNamed = rules.some(({ peerCidrs }) => peerCidrs[0]?.startsWith(WIDE_SET_PREFIX));
      const refusal = batches.findLast(({ batch }) => batch.set.length + batch.refused.length > 0);
      return {
        digest,
        peers: isNamed ? "named" : peers.join(),
        isRefused: refusal?.batch.refused.length === 1,
      };
    };
    const reaches = (peers: string, isRefused: boolean) =>
      eventually(
        `peers ${peers}`,
        latest,
        (now) => now.peers === peers && now.isRefused === isRefused,
      );

    await plane.workload("hv");
    await plane.workload("db", { labels: { app: "db" }, ...(kind === "guest" && { host: "hv" }) });
    for (const n of [1, 2, 3]) await web(n);
    await plane.commit({ "policy/ruleset/db/ruleset.yaml": RULESET });
    service = await start();
    await reaches(kind === "guest" ? "named" : "1,2,3", false);

    // One flush takes the rule from no peers to more than the limit.
    const crowd = (net: number, app: string) => {
      const addresses = Array.from({ length: 33_000 }, (_, n) => `${net}.0.${n >> 8}.${n & 255}`);
      return plane.workload(`crowd-${net}`, { labels: { app }, addresses });
    };
    await crowd(20, "idle");
    await crowd(21, "idle");
    const unit = "kind: Inventory\nname: idle\nselector: app=idle\nlabels: {app: crowd}\n";
    await plane.commit({ "policy/inventory/idle/inventory.yaml": unit });
    await reaches("1,2,3", true);

    await web(4);
    await web(2, Presence.EXPIRED);
    const { digest } = await reaches("1,3", true);

    // A new instance finds the last body in VERSIONS.
    await service.stop();
    await web(3, Presence.EXPIRED);
    await plane.version(["db"]);
    service = await start();
    await reaches("1", true);

    await plane.commit({ "policy/inventory/idle/inventory.yaml": undefined });
    expect((await reaches(kind === "guest" ? "named" : "1,4", false)).digest).not.toBe(digest);
  },
  240_000,
);
