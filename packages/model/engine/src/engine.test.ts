import type { Configuration, SelectorSpec, WorkloadSpec } from "@ringwall/policy";
import { describe, expect, it } from "vitest";
import type { Head } from "./body-source.ts";
import { Engine } from "./engine.ts";
import { flush } from "./testing/render-policies.ts";

describe("Engine", () => {
  it("omits changes that cancel out and reports removed workloads", () => {
    const engine = new Engine();
    flush(engine, [put("a"), put("b")]);
    const { heads, removed } = flush(engine, [
      { kind: "removal", id: "a" },
      put("a"),
      { kind: "removal", id: "b" },
      put("c", { enforced: true }),
      put("d"),
      { kind: "removal", id: "d" },
      { kind: "removal", id: "nobody" },
    ]);
    expect([...heads].map(([id, { mode }]) => [id, mode])).toEqual([["c", "enforced"]]);
    expect(removed).toEqual(["b"]);
  });

  it("refuses a policy with more than 1,024 distinct domains", () => {
    const headWith = (distinct: number) => {
      const outbound = Array.from({ length: 20 }, (_, rule) => ({
        name: `r${rule}`,
        peers: Array.from({ length: 64 }, (_, at) => ({
          domain: `n${(64 * rule + at) % distinct}.test`,
        })),
        entries: [{ protocol: "tcp" }, { protocol: "udp" }],
      }));
      const rulesets = [{ name: "out", scope: { app: ["web"] }, outbound }];
      return flush(new Engine(), [
        { kind: "configuration", configuration: { ...lettingIn({}), rulesets } },
        put("web", { labels: { app: "web" } }),
      ]).heads.get("web");
    };
    expect(headWith(1024)?.kind).toBe("body");
    expect(headWith(1025)).toMatchObject({ reason: "domainsPerPolicy: 1025, allowed are 1024" });
  });

  it("defers changes applied during a flush to the next flush", () => {
    const engine = new Engine();
    engine.begin();
    engine.apply([put("late")]);
    expect(flush(engine).heads.size).toBe(0);
    expect(flush(engine).heads.size).toBe(1);
  });

  it("groups workloads that get the same body in one step", () => {
    const engine = new Engine();
    flush(engine, [
      { kind: "configuration", configuration: lettingIn({ role: ["client"] }) },
      put("a", { labels: { app: "web" } }),
      put("b", { labels: { app: "web" } }),
      put("c"),
    ]);
    const client = { labels: { role: "client" }, addresses: ["10.0.0.1"] };
    const { steps } = flush(engine, [put("c", client)]);
    expect(steps.map(({ workloads }) => [...workloads].sort())).toEqual([["a", "b"]]);
  });

  it("re-renders a class when a workload returns after its peers have changed", () => {
    const engine = new Engine();
    const configuration = lettingIn({ role: ["client"] });
    const web = put("web", { labels: { app: "web" } });
    flush(engine, [{ kind: "configuration", configuration }, web]);
    flush(engine, [{ kind: "removal", id: "web" }]);
    flush(engine, [put("c", { labels: { role: "client" }, addresses: ["10.0.0.1"] })]);
    const { heads } = flush(engine, [web]);
    const fresh = new Engine();
    const { heads: wanted } = flush(fresh, [
      web,
      put("c", { labels: { role: "client" }, addresses: ["10.0.0.1"] }),
      { kind: "configuration", configuration },
    ]);
    expect(heads.get("web")).toEqual(wanted.get("web"));
  });

  it("yields nothing from an unfinished build, and the same heads for any order of changes", () => {
    const changes = [
      { kind: "configuration" as const, configuration: lettingIn({ app: ["web"] }) },
      ...Array.from({ length: 3_000 }, (_, index) =>
        put(`w${index}`, {
          labels: { app: "web" },
          addresses: [`10.0.${index >> 8}.${index & 255}`],
        }),
      ),
    ];
    const killed = new Engine();
    killed.apply(changes);
    killed.begin();
    expect([killed.work(), killed.work()]).toEqual([undefined, undefined]);
    const { heads } = flush(new Engine(), changes);
    expect(flush(new Engine(), changes.toReversed()).heads).toEqual(heads);
  });

  it("keeps objects readable until a flush has ended and forgets them afterwards", () => {
    const engine = new Engine();
    const webs = (octet: number) =>
      Array.from({ length: 6_000 }, (_, index) =>
        put(`w${index}`, {
          labels: { app: "web", half: String(index % 2), octet: String(octet) },
          addresses: [`10.${octet}.${index >> 8}.${index & 255}`],
        }),
      );
    const configuration = lettingIn({ app: ["web"] });
    const { heads } = flush(engine, [{ kind: "configuration", configuration }, ...webs(1)]);
    const digest = digestOf(heads, "w0");
    const read = () =>
      engine.objectsOf(digest).map((each) => [each.digest, each.encode()] as const);
    const objects = read();
    expect(objects).toHaveLength(2);
    engine.apply([
      ...webs(2),
      { kind: "configuration", configuration: lettingIn({ half: ["1"] }) },
    ]);
    engine.begin();
    let slices = 0;
    while (engine.work() === undefined) {
      slices += 1;
      expect(read()).toEqual(objects);
      expect(engine.find(objects.map(([each]) => each))).toEqual(new Map(objects));
    }
    expect(slices).toBeGreaterThan(3);
    flush(engine);
    expect([read(), engine.find([digest]).size]).toEqual([[], 0]);
  });
});

function put(id: string, more: Partial<WorkloadSpec> = {}) {
  const workload: WorkloadSpec = {
    id,
    labels: {},
    addresses: [],
    rows: [],
    outbounds: [],
    presence: "live",
    enforced: false,
    ...more,
  };
  return { kind: "workload" as const, workload };
}

/** Returns a configuration that lets `workloads` reach app=web on TCP port 80. */
function lettingIn(workloads: SelectorSpec): Configuration {
  return {
    rulesets: [
      {
        name: "web",
        scope: { app: ["web"] },
        rules: [
          {
            id: "0192f3a0-0000-7000-8000-000000000001",
            peers: [{ workloads }],
            entries: [{ protocol: "tcp", ports: ["80"] }],
          },
        ],
      },
    ],
    services: [],
    addressGroups: [],
    routes: [],
    inventory: [],
  };
}

function digestOf(heads: ReadonlyMap<string, Head>, id: string): string {
  const head = heads.get(id);
  return head?.kind === "body" ? head.digest : "";
}
