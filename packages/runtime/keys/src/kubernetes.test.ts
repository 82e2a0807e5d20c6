import { createHmac } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { initKeys, KeyPair, kubernetesSecrets, type Root } from "./index.ts";
import { readRouteHosts } from "./route-certificate.ts";

const OPTIONS = { prefix: "rw", url: "nats://nats.ringwall.svc:4222", nowMs: Date.now() };

let directory: string;
let root: Root;
beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), "ringwall-secrets-"));
  root = await initKeys(directory, { ...OPTIONS, routeHosts: ["nats.example.com"] });
});
afterAll(() => rm(directory, { recursive: true, force: true }));

it("adds the pods to the route certificate, and keeps them when it is renewed", async () => {
  await kubernetesSecrets(directory, root);
  await initKeys(directory, OPTIONS);
  expect(await readRouteHosts(join(directory, "nats"))).toEqual([
    "nats.example.com",
    "nats-0.nats-peers",
    "nats-1.nats-peers",
    "nats-2.nats-peers",
  ]);
});

it("labels the Secrets that no pod mounts, so that they can be left out", async () => {
  const { items } = await kubernetesSecrets(directory, root);
  const others = items
    .filter(({ metadata }) => metadata.labels?.["app.kubernetes.io/component"] !== "control-plane")
    .map(({ metadata }) => metadata.name);
  expect(others.sort()).toEqual(["ringwall-keys-admin", "ringwall-keys-monitor"]);
});

it.each([
  ["prefixes a route password that nats-server would read as a size", /^\d+e\d/, "r"],
  ["keeps a route password that starts with a letter", /^[a-f]/, ""],
  ["keeps a route password that starts with digits but is no size", /^\d+[acdf]/, ""],
])("%s", async (_title, shape, prefix) => {
  const hexOf = ({ seed }: KeyPair) => createHmac("sha256", seed).update("routes").digest("hex");
  const operator = Array.from({ length: 100 }, (_, index) =>
    KeyPair.create("operator", Buffer.alloc(32, index)),
  ).find((key) => shape.test(hexOf(key)));
  if (operator === undefined) throw new Error(`no key gives a password like ${shape}`);
  const { items } = await kubernetesSecrets(directory, { ...root, operator });
  const secret = items.find(({ metadata }) => metadata.name === "ringwall-keys-nats");
  expect(atob(secret?.data["route-password"] ?? "")).toBe(prefix + hexOf(operator));
});
