import { CHECK_ANNOTATION, MAX_CHECKED_SERVICES } from "@ringwall/endpointmeta";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { PROBE_INTERVAL_MS } from "./check-state.ts";
import { probe } from "./probe.ts";
import { ServiceChecks } from "./service-checks.ts";

vi.mock("./probe.ts");

const addresses = ["192.0.2.1"];
const closed = new Set<number>();

beforeEach(() => {
  closed.clear();
  vi.mocked(probe)
    .mockReset()
    .mockImplementation(async ({ port }) => (closed.has(port) ? "refused" : undefined));
});

function start() {
  vi.useFakeTimers();
  const checks = new ServiceChecks(() => undefined);
  onTestFinished(() => {
    checks.stop();
    vi.useRealTimers();
  });
  const follow = (given: Record<string, string>) =>
    checks.follow({
      addresses,
      services: Object.keys(given),
      serviceAnnotations: Object.entries(given).map(([service, check]) => ({
        service,
        annotations: { [CHECK_ANNOTATION]: check },
      })),
    });
  const failures = () =>
    Object.fromEntries(
      (checks.results.serviceChecks ?? []).flatMap(([key, { failure }]) =>
        failure ? [[key, failure]] : [],
      ),
    );
  return { checks, follow, failures };
}

const rounds = (count: number) => vi.advanceTimersByTimeAsync(count * PROBE_INTERVAL_MS);

it("fails only the service whose check fails or is invalid", async () => {
  const { follow, failures } = start();
  await follow({ "shop/db": "http:8008/primary", "shop/api": "tcp", "shop/odd": "udp" });
  closed.add(8008);
  await rounds(3);
  expect(failures()).toEqual({
    "shop/db": "192.0.2.1:8008: refused",
    "shop/odd": "an annotation is invalid",
  });
});

it("keeps a service's state when another with the same check changes or restarts", async () => {
  const { checks, follow, failures } = start();
  const same = { "shop/a": "tcp:1", "shop/b": "tcp:1" };
  await follow(same);
  closed.add(1);
  await rounds(1);
  checks.restart("shop/b");
  await follow(same);
  expect(Object.keys(failures())).toEqual(["shop/b"]);
  await follow({ ...same, "shop/b": "tcp:2" });
  expect(failures()).toEqual({});
  await rounds(2);
  expect(Object.keys(failures())).toEqual(["shop/a"]);
});

it("probes once for services that share their annotations", async () => {
  const { checks } = start();
  const annotations = { [CHECK_ANNOTATION]: "tcp" };
  await checks.follow({ addresses, services: ["shop/a", "shop/b"], annotations });
  expect(checks.results).toEqual({ check: { passing: addresses, failure: "" }, serviceChecks: [] });
  vi.mocked(probe).mockClear();
  await rounds(1);
  expect(probe).toHaveBeenCalledTimes(1);
});

it("fails a service beyond the limit, and keeps the running checks", async () => {
  const { checks, follow, failures } = start();
  const full = Object.fromEntries(
    Array.from({ length: MAX_CHECKED_SERVICES }, (_, at) => [`shop/s${at}`, "tcp"]),
  );
  await follow(full);
  await follow({ "shop/new": "tcp", ...full });
  expect(failures()).toEqual({ "shop/new": "over 32 services have a check" });
  expect(checks.isPassing("shop/new")).toBe(false);
});

it("has at most 512 probes open, and queues no round behind them", async () => {
  const answers: (() => void)[] = [];
  vi.mocked(probe).mockImplementation(
    () => new Promise((resolve) => answers.push(() => resolve("no answer"))),
  );
  const all = Array.from({ length: 600 }, () => start().follow({ "shop/a": "tcp" }));
  await rounds(3);
  expect(answers).toHaveLength(512);
  while (answers.length > 0) {
    for (const answer of answers.splice(0)) answer();
    await rounds(0);
  }
  await Promise.all(all);
  expect(probe).toHaveBeenCalledTimes(600);
});
