import { expect, it } from "vitest";
import { MAX_WATCHED_ADDRESSES } from "../limits.ts";
import { Renewals } from "./renewals.ts";

const EXACT = "api.example.com";
const WILD = "a.example.net";

function setUp() {
  const watched = new Set();
  const renewals = new Renewals({
    watch: (each) => watched.add(each),
    unwatch: (each) => watched.delete(each),
  });
  renewals.setNames([EXACT], () => true, 0);
  /** The kernel reports one packet, and stops watching. */
  const call = (address, now) =>
    (watched.delete(address) ? renewals.called(address, now) : []).map(({ name }) => name);
  const learn = (name, address, now, lifetimeMs = 20_000) =>
    renewals.learned({ name, address, expiresAt: now + lifetimeMs, resolver: "10.0.0.53" }, now);
  /** Returns the seconds at which a name is looked up. */
  const dueTimes = (name, from, to) =>
    Array.from({ length: to - from }, (_, at) => from + at).filter((second) =>
      renewals.due(second * 1000).some((each) => each.name === name),
    );
  return { renewals, watched, call, learn, dueTimes };
}

it("asks for an exact name more often as it nears its end, and then twice a minute", () => {
  const { learn, dueTimes } = setUp();
  learn(EXACT, "192.0.2.1", 0);
  expect(dueTimes(EXACT, 0, 90)).toEqual([10, 15, 18, 19, 20, 50, 80]);
});

it("renews each family of an exact name, and only its latest answer", () => {
  const { renewals, learn, dueTimes } = setUp();
  learn(EXACT, "2001:db8::1", 0, 60_000);
  for (let second = 0; second < 30; second += 1) {
    learn(EXACT, `192.0.2.${second}`, second * 1000);
    expect(renewals.due(second * 1000)).toEqual([]);
  }
  expect(dueTimes(EXACT, 30, 35)).toEqual([30]);
});

it("renews a wildcard's name only after a call, at the resolver that knew it", () => {
  const { renewals, call, learn, dueTimes } = setUp();
  learn(WILD, "192.0.2.1", 0);
  learn("idle.example.net", "192.0.2.2", 0);
  expect(call("192.0.2.1", 1000)).toEqual([]);
  expect(renewals.due(10_000)).toMatchObject([{ name: WILD, resolver: "10.0.0.53" }]);
  learn(WILD, "192.0.2.1", 10_000);
  expect(dueTimes(WILD, 11, 100)).toEqual([]);
  expect(renewals.used().map(({ name }) => name)).toEqual([WILD]);
});

it("renews an expired name at the next call, but not at every one", () => {
  const { call, learn, dueTimes } = setUp();
  learn(WILD, "192.0.2.1", 0);
  expect(call("192.0.2.1", 100_000)).toEqual([WILD]);
  expect(call("192.0.2.1", 101_000)).toEqual([]);
  expect(dueTimes(WILD, 101, 200)).toEqual([130]);
});

it("watches a bounded number of addresses, and none that no rule allows", () => {
  const { renewals, watched, learn } = setUp();
  for (let at = 0; at < MAX_WATCHED_ADDRESSES + 10; at += 1)
    learn(WILD, `10.0.${at >> 8}.${at & 255}`, 0);
  expect(watched.size).toBe(MAX_WATCHED_ADDRESSES);
  renewals.setNames([], () => false, 0);
  expect(watched.size).toBe(0);
});
