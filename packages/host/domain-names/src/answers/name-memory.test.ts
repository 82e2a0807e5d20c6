import { expect, it } from "vitest";
import { MAX_ADDRESSES, MAX_ADDRESSES_PER_PATTERN, MAX_RECORDS } from "../limits.ts";
import { NameMemory } from "./name-memory.ts";

const GRACE_MS = 100;
const HOUR_MS = 3_600_000;
const API = "api.example.com";
const CDN = "edge.example.net";
const ip = (number) => `10.${number >> 16}.${(number >> 8) & 255}.${number & 255}`;
const add = (number, pattern = API) => ({ operation: "add", pattern, address: ip(number) });
const remove = (number) => ({ ...add(number), operation: "remove" });

function answer([name, ...targets], numbers, ttlMs = 5000) {
  return {
    name,
    aliases: targets.map((target) => ({ target, ttlMs })),
    addresses: numbers.map((number) => ({ address: ip(number), ttlMs })),
  };
}

function memoryWith(...patterns) {
  const memory = new NameMemory(GRACE_MS);
  memory.setPatterns(patterns, 0);
  return memory;
}

it("adds an address to each matching pattern, once", () => {
  const memory = memoryWith(API, "*.com", `*.${API}`);
  expect(memory.learn(answer([API], [1]), 0)).toEqual([add(1), add(1, "*.com")]);
  expect(memory.learn(answer([API], [1]), 1)).toEqual([]);
});

it("expires each address after its longest TTL and the grace period", () => {
  const memory = memoryWith(API);
  memory.learn(answer([API], [1]), 0);
  memory.learn(answer([API], [1, 2], 0), 0);
  expect([99, 100, 5099, 5100].map((now) => memory.expire(now))).toEqual([
    [],
    [remove(2)],
    [],
    [remove(1)],
  ]);
  expect(memory.list(5100)).toEqual([]);
});

it("renews a long-lived address before the kernel drops it", () => {
  const memory = memoryWith(API);
  memory.learn(answer([API], [1], 48 * HOUR_MS), 0);
  expect(memory.expire(HOUR_MS)).toEqual([add(1)]);
});

it("joins an alias and its target from separate answers, while the alias lasts", () => {
  const memory = memoryWith(API);
  expect(memory.learn(answer([CDN], [1], HOUR_MS), 0)).toEqual([]);
  expect(memory.learn(answer([API, "b.example", CDN], []), 0)).toEqual([add(1)]);
  expect(memory.learn(answer([CDN], [2], HOUR_MS), 10)).toEqual([add(2)]);
  expect(memory.learn(answer([CDN], [3]), 6000)).toEqual([]);
  expect(memory.expire(6000)).toEqual([remove(1), remove(2)]);
});

it("finds an allowed alias among many others with the same target", () => {
  const memory = memoryWith(API);
  memory.learn(answer([API, CDN], [1]), 0);
  for (let index = 0; index < 500; index++)
    memory.learn(answer([`n${index}.example`, CDN], [1]), 0);
  expect(memory.learn(answer([CDN], [2]), 0)).toEqual([add(2)]);
});

it("opens nothing for a name that was once an alias of an allowed one", () => {
  const memory = memoryWith(API);
  memory.learn(answer([CDN, API], []), 0);
  expect(memory.learn(answer([CDN], [1]), 0)).toEqual([]);
});

it("survives a loop across answers", () => {
  const memory = memoryWith(API);
  memory.learn(answer([API, CDN], []), 0);
  expect(memory.learn(answer([CDN, API], []), 0)).toEqual([]);
});

it("fills a new pattern from earlier answers that have not expired", () => {
  const memory = memoryWith();
  memory.learn(answer([API, CDN], [1]), 0);
  memory.learn(answer([API], [2], 0), 0);
  expect(memory.setPatterns([API], 1000)).toEqual([add(1)]);
  memory.setPatterns([], 1000);
  expect(memory.addressesOf(API)).toEqual([]);
});

it("keeps adopted addresses for their lifetime, and renews them only after an answer", () => {
  const memory = memoryWith(API);
  expect(memory.adopt(API, [ip(1), ip(2)], 0, 2 * HOUR_MS)).toEqual([]);
  expect(memory.list(0)[0]).toMatchObject({ name: API, patterns: [API], isAdopted: true });
  expect(memory.learn(answer([API], [2], 3 * HOUR_MS), 0)).toEqual([add(2)]);
  expect(memory.expire(HOUR_MS)).toEqual([add(2)]);
  expect(memory.expire(2 * HOUR_MS)).toEqual([remove(1), add(2)]);
});

it("names an address by rules first, then by the latest questions", () => {
  const memory = memoryWith(API);
  for (const name of [API, "a", "b", "c", "d"]) memory.learn(answer([name, CDN], [1]), 0);
  expect(memory.namesOf(ip(1))).toEqual([API, "d", "c", "b"]);
});

it("lists no alias target that is unsafe to print", () => {
  const memory = memoryWith(API);
  expect(memory.learn(answer([API, "\u001b[2J.example"], [1]), 0)).toEqual([add(1)]);
  expect(memory.list(0).map(({ name }) => name)).toEqual([API]);
});

it("evicts the address that a pattern has not seen for longest", () => {
  const memory = memoryWith(API);
  memory.learn(answer([API], [...Array(MAX_ADDRESSES_PER_PATTERN).keys(), 0]), 0);
  expect(memory.learn(answer([API], [9999]), 0)).toEqual([remove(1), add(9999)]);
  expect(memory.counts.evictions).toBe(1);
});

it("keeps a quiet pattern's address while others fill every limit", () => {
  const busy = Array.from({ length: 9 }, (_, index) => `*.zone${index}`);
  const memory = memoryWith(API, ...busy);
  memory.learn(answer([API], [1]), 0);
  for (let index = 0; index < MAX_RECORDS + 100; index++)
    memory.learn(answer([`n${index}.zone${index % 9}`], [index]), 0);
  expect(memory.counts.records).toBe(MAX_RECORDS);
  expect(busy.flatMap((pattern) => memory.addressesOf(pattern))).toHaveLength(MAX_ADDRESSES - 1);
  expect(memory.addressesOf(API)).toEqual([ip(1)]);
}, 60_000);
