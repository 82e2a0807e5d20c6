import { create } from "@bufbuild/protobuf";
import { guestBody, MemoryGuestBackend } from "@ringwall/guest-tables";
import { bodyDigest, canonical } from "@ringwall/rendered";
import { EnforcementMode, ProblemKind, WorkloadPolicySchema } from "@ringwall/wire";
import { expect, it, vi } from "vitest";
import { TableEnforcer } from "./enforcer.ts";

const [SERVICE, NAME, ADDRESS] = ["pay/api", "pay/service:api", "10.4.0.9"];

const policyWith = (...outboundRoutes: object[]) =>
  canonical(create(WorkloadPolicySchema, { mode: EnforcementMode.ENFORCED, outboundRoutes }));
const routeTo = (endpoint: number) => ({
  route: NAME,
  clusterService: { addresses: ["10.96.0.1"], ports: ["tcp/80"] },
  splits: [{ key: "a", weight: 1, port: "tcp/80", endpoints: [`tcp/10.4.0.${endpoint}:80@80`] }],
});
/** A pod's policy that has the route itself, one that names it, and the node's. */
const whole = (endpoint: number) => policyWith({ ...routeTo(endpoint), outbound: SERVICE });
const NAMING = policyWith({ outbound: SERVICE, route: `node:${NAME}` });
const ofNode = (endpoint: number) =>
  policyWith({ ...routeTo(endpoint), outbound: `node:${SERVICE}` });

function start() {
  const backend = Object.assign(new MemoryGuestBackend(), { extendClusterLease: vi.fn() });
  const timers = new Set<() => void>();
  const after = (delayMs: number, call: () => void) => {
    if (delayMs === 30_000) timers.add(call);
    return () => void timers.delete(call);
  };
  const enforcer = new TableEnforcer({ backend, source: "registry", clock: { after } });
  return {
    backend,
    enforcer,
    givePod(policy) {
      const guest = {
        workload: "web",
        instance: "1",
        addresses: [ADDRESS],
        body: guestBody(policy),
      };
      return enforcer.apply({ guests: new Map([["web", guest]]), networks: [], hasEnforced: true });
    },
    expectInForce: (policy) =>
      expect(backend.table?.bindings.get(ADDRESS)?.rules).toMatchObject({
        digest: bodyDigest(policy),
      }),
    async endGrace() {
      for (const call of [...timers]) call();
      await enforcer.settled();
    },
    async grant() {
      backend.extendClusterLease.mockClear();
      enforcer.followHost({
        policy: undefined,
        hasSession: true,
        clusterLease: { durationMs: 30_000 },
      });
      await enforcer.settled();
      return backend.extendClusterLease.mock.calls.length === 1;
    },
  };
}

it("gives a pod the body that it would have by itself, and follows the node's endpoints", async () => {
  const { backend, enforcer, givePod, expectInForce } = start();
  await enforcer.followNodeRoutes(ofNode(1));
  await givePod(NAMING);
  expectInForce(whole(1));
  const policy = ofNode(2);
  await enforcer.followNodeRoutes(policy);
  expectInForce(whole(2));
  const { installs } = backend;
  expect(enforcer.followNodeRoutes(policy)).toBeUndefined();
  await enforcer.settled();
  expect(backend.installs).toBe(installs);
});

it("keeps a route while it moves into the node's policy and back, in either order", async () => {
  const { enforcer, givePod, expectInForce, endGrace } = start();
  await givePod(whole(1));
  await givePod(NAMING);
  expectInForce(whole(1));
  await enforcer.followNodeRoutes(ofNode(2));
  await endGrace();
  expectInForce(whole(2));
  await enforcer.followNodeRoutes(policyWith());
  expectInForce(whole(2));
  await givePod(whole(3));
  await endGrace();
  expectInForce(whole(3));
  expect(routeProblem(enforcer)).toBeUndefined();
});

it("leaves a route that the node's policy goes on lacking to kube-proxy, and says so", async () => {
  const { enforcer, givePod, expectInForce, endGrace } = start();
  await enforcer.followNodeRoutes(ofNode(1));
  await givePod(NAMING);
  await enforcer.followNodeRoutes(policyWith());
  await endGrace();
  expectInForce(NAMING);
  expect(routeProblem(enforcer)).toContain(`route ${NAME} are left to kube-proxy`);
  await enforcer.followNodeRoutes(ofNode(2));
  expectInForce(whole(2));
  expect(routeProblem(enforcer)).toBeUndefined();
});

it("keeps a pod's rules if the host refuses the node's routes", async () => {
  const { backend, enforcer, givePod, expectInForce } = start();
  await enforcer.followNodeRoutes(ofNode(1));
  await givePod(NAMING);
  backend.refuses.add(bodyDigest(whole(2)));
  await enforcer.followNodeRoutes(ofNode(2));
  expectInForce(NAMING);
  expect(routeProblem(enforcer)).toContain("the host refused the node's routes");
  await enforcer.followNodeRoutes(ofNode(3));
  expectInForce(whole(3));
  expect(routeProblem(enforcer)).toBeUndefined();
});

it("takes no lease while the kernel keeps older endpoints than the node's policy", async () => {
  const { backend, enforcer, givePod, expectInForce, grant } = start();
  await enforcer.followNodeRoutes(ofNode(1));
  await givePod(NAMING);
  expect(await grant()).toBe(true);
  const install = vi.spyOn(backend, "install").mockRejectedValue(new Error("no memory"));
  await enforcer.followNodeRoutes(ofNode(2));
  expect(routeProblem(enforcer)).toContain("not installed");
  expect(await grant()).toBe(false);
  install.mockRestore();
  await enforcer.check();
  expectInForce(whole(2));
  expect(await grant()).toBe(true);
});

function routeProblem(enforcer) {
  return enforcer.hostProblems.get(ProblemKind.GUESTS_NOT_ROUTED);
}
