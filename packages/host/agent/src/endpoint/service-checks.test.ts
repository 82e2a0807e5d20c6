import {
  CHECK_ANNOTATION,
  DEFAULT_CHECK_TIMING,
  MAX_CHECKED_SERVICES,
} from "@ringwall/endpointmeta";
import { beforeEach, expect, it, onTestFinished, vi } from "vitest";
import { probe } from "./probe.ts";
import { ServiceChecks } from "./service-checks.ts";

vi.mock("./probe.ts");

const addresses = ["192.0.2.1"];
const closed = new Set<number>();

beforeEach(() => {
  closed.clear();
  vi.mocked(probe)
    .mockReset()
    .mockImplementation(async ({ port }) =>
      closed.has(port) ? { reason: "refused", isAnswer: false } : undefined,
    );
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

const rounds = (count: number) =>
  vi.advanceTimersByTimeAsync(count * DEFAULT_CHECK_TIMING.intervalMs);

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

it("leaves a new check undecided after a failure, but not one that a drain has restarted", async () => {
  const { checks, follow } = start();
  const outcome = () => checks.results.serviceChecks?.[0]?.[1];
  closed.add(1);
  await follow({ "shop/a": "tcp:1" });
  expect(outcome()).toMatchObject({ passing: [], undecided: addresses });
  checks.restart("shop/a");
  await follow({ "shop/a": "tcp:1" });
  expect(outcome()).toEqual({ passing: [], failure: "192.0.2.1:1: refused" });
});

it("probes as often and as patiently as the annotations say", async () => {
  const { checks } = start();
  const annotations = {
    [CHECK_ANNOTATION]: "tcp:1",
    [`${CHECK_ANNOTATION}-interval`]: "500ms",
    [`${CHECK_ANNOTATION}-timeout`]: "10s",
    [`${CHECK_ANNOTATION}-failures`]: "60",
    [`${CHECK_ANNOTATION}-successes`]: "4",
  };
  const passesAfter = async (ms: number) => {
    await vi.advanceTimersByTimeAsync(ms);
    return checks.isPassing("shop/a");
  };
  await checks.follow({ addresses, services: ["shop/a"], annotations });
  expect([await passesAfter(500), await passesAfter(500)]).toEqual([false, true]);
  closed.add(1);
  expect([await passesAfter(29_500), await passesAfter(500)]).toEqual([true, false]);
  expect(probe).toHaveBeenLastCalledWith(expect.objectContaining({ timeoutMs: 10_000 }));
});

it("has at most 512 probes open, and queues no round behind them", async () => {
  const answers: (() => void)[] = [];
  vi.mocked(probe).mockImplementation(
    () =>
      new Promise((resolve) =>
        answers.push(() => resolve({ reason: "no answer", isAnswer: false })),
      ),
  );
  const all = Array.from({ length: 600 }, start).map(({ follow }) => follow({ "shop/a": "tcp" }));
  await rounds(3);
  await Promise.all(all);
  expect(answers).toHaveLength(512);
  for (const answer of answers.splice(0, 88)) answer();
  await rounds(3);
  expect(probe).toHaveBeenCalledTimes(600);
  for (const answer of answers) answer();
});
