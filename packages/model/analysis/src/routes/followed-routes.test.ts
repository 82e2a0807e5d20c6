import {
  type Configuration,
  followedRoute,
  NAMESPACE_LABEL,
  type WorkloadSpec,
} from "@ringwall/policy";
import { expect, it } from "vitest";
import { routeEffect } from "./route-moves.ts";

const [STABLE, CANARY] = ["pay/stable", "pay/canary"];

function pod(id: string, number: number, service = "", namespace = "pay"): WorkloadSpec {
  const row = { service, port: 80, ports: [80], portClasses: { 80: 2 }, weight: 1, metadata: {} };
  return {
    id,
    host: "node",
    labels: { [NAMESPACE_LABEL]: namespace, app: id },
    addresses: [`10.0.0.${number}`],
    rows: service === "" ? [] : [row],
    outbounds: [],
    presence: "live",
    enforced: false,
  };
}

function tree(weights?: Readonly<Record<string, number>>, namespace = "pay"): Configuration {
  const port = { dialled: "tcp/80", backend: 80, object: `TCPRoute ${namespace}/canary` };
  const split = Object.entries(weights ?? {}).map(([service, weight]) => ({
    weight,
    tags: { service },
    port,
  }));
  return {
    rulesets: [],
    services: [],
    addressGroups: [],
    inventory: [],
    routes: weights ? [followedRoute(namespace, STABLE, split)] : [],
    clusterServices: [{ name: STABLE, addresses: ["10.96.0.1"], ports: ["tcp/80", "tcp/9000"] }],
  };
}

const WEB = pod("web", 1, "", "shop");
const FLEET = [WEB, pod("stable", 2, STABLE), pod("canary", 3, CANARY)];
const NINE_TO_ONE = { [STABLE]: 9, [CANARY]: 1 };
const messages = (...args: Parameters<typeof routeEffect>) =>
  routeEffect(...args).routeWarnings.map(({ callers, message }) => `${callers}: ${message}`);

it("previews the moves on the decided port only, for the pods that a route applies to", () => {
  const move = {
    service: STABLE,
    ports: ["tcp/80"],
    before: [{ tags: {}, share: 1 }],
    after: [
      { tags: { service: CANARY }, share: 0.1 },
      { tags: { service: STABLE }, share: 0.9 },
    ],
  };
  expect(routeEffect(tree(), tree(NINE_TO_ONE), FLEET)).toEqual({
    moves: [{ ...move, callers: ["web", "stable", "canary"] }],
    routeWarnings: [],
  });
  expect(routeEffect(tree(NINE_TO_ONE, "shop"), tree(), FLEET).moves).toEqual([
    { ...move, before: move.after, after: move.before, callers: ["web"] },
  ]);
  expect(routeEffect(tree(NINE_TO_ONE), tree(NINE_TO_ONE), FLEET).moves).toEqual([]);
});

it("shows a share without endpoints as refused", () => {
  const change = [tree(), tree(NINE_TO_ONE, "shop"), FLEET.slice(0, 2)] as const;
  expect(routeEffect(...change).moves[0]?.after[0]).toMatchObject({ share: 0.1, refused: true });
  expect(messages(...change)).toEqual([
    "web: 10 % of the calls to tcp/80 are refused: pay/canary:80 has no endpoint",
  ]);
});

it("moves nothing on a node with an old agent, and says so", () => {
  const node: WorkloadSpec = { ...pod("node", 9), labels: {}, hasOldAgent: true };
  const change = [tree(), tree(NINE_TO_ONE, "shop"), [...FLEET, node]] as const;
  expect(routeEffect(...change).moves).toEqual([]);
  expect(messages(...change)).toEqual([
    expect.stringMatching(/^web: calls stay .* does not support/),
  ]);
});

it("warns of a backend that the rules deny, but only to pods that could call the Service", () => {
  const rule = {
    name: "web",
    peers: [{ workloads: { app: ["web"] } }],
    entries: [{ protocol: "tcp" as const }],
  };
  const rulesets = [{ name: "stable", scope: { app: ["stable"] }, rules: [rule] }];
  const fleet = [...FLEET, pod("stranger", 4)].map((each) => ({ ...each, enforced: true }));
  const found = messages({ ...tree(), rulesets }, { ...tree({ [CANARY]: 1 }), rulesets }, fleet);
  expect(found.join()).toMatch(/web.*: the rules deny canary, so 100 %/);
  expect(found.filter((text) => text.includes("deny")).join()).not.toContain("stranger");
});
