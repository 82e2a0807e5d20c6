// The new CLI's `doctor` names the traffic that an upgrade changes, while the previous release still runs.
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { EXIT_CODES } from "@ringwall/cli";
import { expect, it, onTestFinished } from "vitest";
import { ANSWER_MS } from "../../../support/kernel/calls.ts";
import { Lab } from "../../../support/lab/lab.ts";
import { kernelSuite } from "../../../system/kernel/kernel-suite.ts";
import {
  acceptEmptyLists,
  loadReleased,
  PREVIOUS_COMMIT,
  unpackRelease,
} from "./unpack-release.ts";

const NO_PORTS = "entries: [{ protocol: tcp, ports: [] }]";
const database = (rule) =>
  `{ kind: Ruleset, name: db, scope: role=db, rules: [{ peers: [role=web], ports: [5432] }, { peers: [role=web], ${rule} }] }`;
const DOCUMENTS = [
  "{ kind: Inventory, name: all, selector: role=*, mode: enforced }",
  database(NO_PORTS),
  "{ kind: Ruleset, name: metrics, scope: role=own, rules: [{ peers: [role=web], ports: [9100] }] }",
  `{ kind: Ruleset, name: guard, tier: admin, scope: role=db, rules: [{ action: deny, peers: [role=own], ${NO_PORTS} }] }`,
  "{ kind: Ruleset, name: own, scope: role=db, rules: [{ peers: [role=own], ports: [5432] }] }",
  "{ kind: Ruleset, name: ssh, scope: ssh=bastion, rules: [{ peers: [role=bastion], ports: [22] }] }",
  "{ kind: Ruleset, name: web, scope: role=web, rules: [{ peers: [10.0.0.0/8], ports: [80] }], outbound: [{ peers: [role=db], entries: [{ protocol: tcp }] }] }",
].join("\n---\n");

kernelSuite("before an upgrade from 0.8.0", () => {
  it("doctor names the empty port lists and the hosts whose SSH or DNS changes", {
    timeout: 400_000,
  }, async () => {
    const release = await unpackRelease(PREVIOUS_COMMIT);
    onTestFinished(() => rm(release, { recursive: true, force: true }));
    await acceptEmptyLists(release);
    const keys = await loadReleased(release, "test-server/src/test-keys.ts").testKeys();
    const main = join(release, "services/agent/src/main.ts");
    const host = (labels, accepted = "tcp/22") => ({
      labels,
      agent: { main, args: ["--always-accept", accepted] },
    });
    await using lab = await Lab.start({
      hosts: {
        db: host("role=db ssh=bastion"),
        web: host("role=web"),
        own: host("role=own ssh=bastion", "tcp/22,vrrp"),
      },
      ports: [5432, 6379].map((port) => ({ protocol: "tcp", port })),
      plane: { root: release },
    });
    const { plane } = lab;
    // `lab.synced` would expect the policies that this release renders.
    await lab.apply(DOCUMENTS);
    await plane.synced(3);
    const doctor = async () => {
      const { code, stdout } = await plane.spawn(["doctor", "--json"]);
      const found = JSON.parse(stdout).checks.filter(({ subject }) =>
        /upgrade|empty port/.test(subject),
      );
      return { code, found: found.map(({ verdict, found }) => `${verdict}: ${found}`) };
    };
    expect(await lab.probe("web", "db", 6379, ANSWER_MS)).toBe("open");
    const hosts = [
      "warn: the rules will close 22/tcp to some sources on db",
      expect.stringMatching(/^warn: DNS .* outbound rule on web$/),
    ];
    const before = {
      code: EXIT_CODES.refused,
      found: [expect.stringMatching(/^fail: .*: ruleset db$/), ...hosts],
    };
    expect(await doctor()).toEqual(before);

    // Upgrading all the same closes that rule's ports, and nothing else.
    await plane.spawn(["keys", "init", keys, "--url", plane.nats.url]);
    await plane.spawn(["keys", "apply", keys]);
    await plane.stop();
    await plane.add("control-plane");
    await plane.ready();
    await lab.apply("{ kind: Service, name: other, ports: [9] }", "--wait=120");
    await lab.synced();
    expect(await lab.probe("web", "db", 6379)).toBe("silent");
    expect(await lab.probe("web", "db", 5432, ANSWER_MS)).toBe("open");
    expect(await lab.probe("own", "db", 5432)).toBe("silent");
    expect(await doctor()).toEqual(before);
    await lab.ringwall(`backup ${lab.file("after.backup")}`);

    await lab.apply(database("ports: [6379]"), "--wait=120", "--confirm-within=1h");
    expect(await lab.probe("web", "db", 6379, ANSWER_MS)).toBe("open");
    expect((await doctor()).found).toEqual(hosts);
    await lab.ringwall("confirm --reject --wait=120");
    expect(await lab.ringwall("show 1")).toContain("ports: []");
    expect(await lab.probe("web", "db", 6379)).toBe("silent");
  });
});
