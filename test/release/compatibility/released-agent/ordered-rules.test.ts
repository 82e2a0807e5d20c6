// The gateway's level check is bypassed here: the released code gets the bytes directly.
import { createHash } from "node:crypto";
import { rm } from "node:fs/promises";
import { create, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { renderPolicies } from "@ringwall/engine/testing";
import type { RulesetSpec, WorkloadSpec } from "@ringwall/policy";
import * as current from "@ringwall/rendered";
import {
  AckStatus,
  DownSchema,
  fromHex,
  type PolicyAck,
  type WorkloadPolicy,
} from "@ringwall/wire";
import { afterAll, describe, expect, it } from "vitest";
import { loadReleased, unpackRelease } from "./unpack-release.ts";

/** The parts of the release's own test bench, which steps its AgentSession, that are used here. */
interface ReleasedBench {
  readonly sessionId: bigint;
  seq: bigint;
  step(message: object): readonly { readonly kind: string }[];
  applied(): void;
  ack(): PolicyAck;
}

const root = await unpackRelease();
afterAll(() => rm(root, { recursive: true, force: true }));
const load = (path: string) => loadReleased(root, path);
const released: Pick<typeof current, "assemble" | "bodyDigest" | "unmarshal"> =
  load("rendered/src/index.ts");
const benches: { opened(): ReleasedBench } = load("agent/src/session/testing/session-bench.ts");

const scope = { role: ["db"] };
const peers = [{ workloads: { role: ["web"] } }];
const entries = [{ protocol: "tcp", ports: ["5432"] }];
const PLAIN: RulesetSpec = { name: "db", scope, rules: [{ name: "sql", peers, entries }] };
const beside = (more: Omit<RulesetSpec, "name" | "scope">) => [
  PLAIN,
  { name: "x", scope, ...more },
];
const withEntry = (entry: (typeof entries)[number] | { protocol: string; types?: string[] }) =>
  beside({ rules: [{ peers, entries: [entry] }] });

const KINDS = Object.entries<RulesetSpec[]>({
  "an admin deny": beside({ tier: "admin", rules: [{ action: "deny", peers, entries }] }),
  "an admin pass": beside({ tier: "admin", rules: [{ action: "pass", peers, entries }] }),
  "a baseline allow": beside({ tier: "baseline", rules: [{ peers, entries }] }),
  "an allow that became a deny under the same id": [
    { ...PLAIN, tier: "admin", rules: [{ name: "sql", action: "deny", peers, entries }] },
  ],
  "an outbound allow": beside({ outbound: [{ peers, entries }] }),
  "an empty outbound list": beside({ outbound: [] }),
  sctp: withEntry({ protocol: "sctp", ports: ["3868"] }),
  "a protocol number": withEntry({ protocol: "89" }),
  "any protocol": withEntry({ protocol: "any" }),
  "an ICMP type": withEntry({ protocol: "icmp", types: ["echo-request"] }),
});

function render(rulesets: RulesetSpec[], version: bigint, web = "10.0.0.2"): WorkloadPolicy {
  const workload = (id: string, address: string): WorkloadSpec => ({
    ...{ id, labels: { role: id }, addresses: [address], rows: [], outbounds: [] },
    ...{ presence: "live", enforced: true },
  });
  const configuration = { rulesets, services: [], addressGroups: [], routes: [], inventory: [] };
  const policies = renderPolicies(configuration, [
    workload("db", "10.0.0.1"),
    workload("web", web),
  ]);
  return current.withVersion(policies.get("db") ?? current.empty(), version);
}

type Body = NonNullable<MessageInitShape<typeof DownSchema>["body"]>;

/** Returns true if the released session asks its host to install the push. */
function installs(bench: ReleasedBench, head: WorkloadPolicy, body: Body): boolean {
  bench.seq += 1n;
  const down = create(DownSchema, {
    ...{ workloadId: "web-1", session: bench.sessionId, seq: bench.seq, epoch: 1n, body },
    ...{ headVersion: head.version, digest: fromHex(current.bodyDigest(head)) },
  });
  const delivery = { kind: "delivery", listener: "down", subject: "rw.agent.web-1.down" };
  const effects = bench.step({ ...delivery, headers: {}, payload: toBinary(DownSchema, down) });
  return effects.some(({ kind }) => kind === "apply");
}

/** A released session that runs version 1 of the plain policy. */
function running(): ReleasedBench {
  const bench = benches.opened();
  const first = render([PLAIN], 1n);
  expect(installs(bench, first, { case: "snapshot", value: first })).toBe(true);
  bench.applied();
  return bench;
}

/** Every way in which a gateway can send `head` to an agent that has version 1. */
function pushesOf(head: WorkloadPolicy, from = render([PLAIN], 1n)): Body[] {
  const data = current.marshal(head);
  const sha256 = createHash("sha256").update(data).digest();
  return [
    { case: "snapshot", value: head },
    { case: "chunk", value: { id: 1n, index: 0, count: 1, sha256, data } },
    { case: "delta", value: current.delta(from, head) },
  ];
}

it("the released agent installs each kind of push that has no ordered rules", () => {
  const head = render([PLAIN], 2n, "10.0.0.3");
  for (const body of pushesOf(head)) expect(installs(running(), head, body), body.case).toBe(true);
});

describe.each(KINDS)("a policy with %s", (_kind, rulesets) => {
  it("is not installed by the released agent, however it is sent", { tags: "core" }, () => {
    const head = render(rulesets, 2n, "10.0.0.3");
    // From this base the delta changes only peers, with messages that the release knows.
    const peerChange = pushesOf(head, render(rulesets, 1n));
    for (const body of [...pushesOf(head), ...peerChange]) {
      const bench = running();
      expect(installs(bench, head, body), body.case).toBe(false);
      expect(bench.ack().status, body.case).toBe(AckStatus.OUT_OF_STEP);
    }
  });

  it("gives the released library no additional allow rule, and fails its digest check", () => {
    const policy = render(rulesets, 2n);
    expect(current.schemaLevelOf(policy)).toBe(2);
    const read = released.unmarshal(current.marshal(policy));
    const ids = ({ inboundRules }: WorkloadPolicy) => inboundRules.map(({ ruleId }) => ruleId);
    expect(ids(read)).toEqual(ids(policy));
    expect(released.bodyDigest(read)).not.toBe(current.bodyDigest(policy));
    const { digest, objects } = current.content(policy);
    const manifest = objects.get(digest) ?? new Uint8Array();
    expect(() => released.assemble(manifest, (name) => objects.get(name), 2n)).toThrow(
      "not canonical",
    );
  });
});
