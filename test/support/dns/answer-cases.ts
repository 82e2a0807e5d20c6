/** Kinds of DNS answers, and what each must open. Every path runs the same list. */
import { expect } from "vitest";
import type { LookUp } from "./client.ts";
import {
  type Family,
  type NameNetwork,
  newAddress,
  newName,
  type Path,
  PORTS,
  SILENCE_MS,
} from "./name-network.ts";
import type { Zone, ZoneEntry } from "./zone.ts";

interface Script {
  readonly zone: Zone;
  /** A name to look up first. */
  readonly earlier?: string;
  readonly lookUp: Omit<LookUp, "resolver">;
  /** The answer's addresses, whose first packets must pass. */
  readonly opens?: readonly string[];
  readonly staysClosed?: readonly string[];
}

/** `records` is the size of a large answer. */
export type AnswerCase = (family: Family, records: number) => Script;

const MAX_CALLS = 3;
const otherName = () => newName("other.test");
const many = (family: Family, length: number) => Array.from({ length }, () => newAddress(family));

function opening(addresses: string[], lookUp: Partial<LookUp> = {}, entry: ZoneEntry = {}): Script {
  const { name = newName() } = lookUp;
  const zone = { [name.toLowerCase()]: { addresses, ...entry } };
  return { zone, lookUp: { name, ...lookUp }, opens: addresses };
}

function closed(family: Family, name: string, entry: ZoneEntry = {}): Script {
  const addresses = many(family, 1);
  return { zone: { [name]: { addresses, ...entry } }, lookUp: { name }, staysClosed: addresses };
}

/** An allowed name has the addresses, but the client asks for another, whose entry points to it. */
function smuggled(family: Family, field: "unrelated" | "answersFor"): Script {
  const [name, target, addresses] = [newName(), newName(), many(family, 1)];
  const zone = { [name]: { [field]: target }, [target]: { addresses } };
  return { zone, lookUp: { name }, staysClosed: addresses };
}

export const newAddressCase: AnswerCase = (family) => opening(many(family, 1));

/** Large answers are fragmented or segmented, so they depend most on the path. */
export const LARGE_ANSWERS: Readonly<Record<string, AnswerCase>> = {
  "opens a large answer with EDNS": (family, records) =>
    opening(many(family, records), { ednsBytes: 16_384 }),
  "opens a large answer after the fallback to TCP": (family, records) =>
    opening(many(family, records)),
};

/** These also hold behind a forwarder, such as systemd-resolved. */
export const ORDINARY_ANSWERS: Readonly<Record<string, AnswerCase>> = {
  "passes the first packet to a new address": newAddressCase,
  ...LARGE_ANSWERS,
  "opens for a client that uses only TCP": (family) =>
    opening(many(family, 2), { transport: "tcp" }),
  "opens a TCP answer that differs from the UDP answer": (family) => {
    const tcpAddresses = many(family, 2);
    return opening(tcpAddresses, {}, { addresses: many(family, 1), tcpAddresses });
  },
  "ignores the case of a name": (family) =>
    opening(many(family, 1), { name: newName("aLLoWed.TEST") }),
  "matches several labels with a wildcard": (family) =>
    opening(many(family, 1), { name: newName("a.b.allowed.test") }),
  "opens an address with TTL 0": (family) => opening(many(family, 1), {}, { ttl: 0 }),
  "follows a chain of CNAMEs": (family) => {
    const [name, middle, end, addresses] = [newName(), otherName(), otherName(), many(family, 1)];
    const zone = { [name]: { cname: middle }, [middle]: { cname: end }, [end]: { addresses } };
    return { zone, lookUp: { name }, opens: addresses };
  },
  "opens nothing for a name that only ends like the rule's": (family) =>
    closed(family, newName("notallowed.test")),
  "opens nothing for an allowed name with a search suffix": (family) =>
    closed(family, newName("allowed.test.other.test")),
};

export const ALL_ANSWERS: Readonly<Record<string, AnswerCase>> = {
  ...ORDINARY_ANSWERS,
  "opens A and AAAA answers to one socket, of which one is truncated": (family) => {
    const [addresses, tcpAddresses] = [many(family, 1), many(family === 4 ? 6 : 4, 1)];
    const entry = { addresses, tcpAddresses };
    return opening([...addresses, ...tcpAddresses], { types: ["A", "AAAA"] }, entry);
  },
  "follows a CNAME from an earlier answer": (family) => {
    const [earlier, name, addresses] = [newName(), otherName(), many(family, 1)];
    const zone = { [earlier]: { cname: name, omitsTarget: true }, [name]: { addresses } };
    return { zone, earlier, lookUp: { name }, opens: addresses };
  },
  "delivers a CNAME loop, and opens nothing": (family) => {
    const [name, cname, unrelated, addresses] = [newName(), newName(), newName(), many(family, 1)];
    const zone = {
      [name]: { cname, unrelated },
      [cname]: { cname: name },
      [unrelated]: { addresses },
    };
    return { zone, lookUp: { name }, staysClosed: addresses };
  },
  "opens nothing for unrelated records": (family) => smuggled(family, "unrelated"),
  "opens nothing for an answer to another question": (family) => smuggled(family, "answersFor"),
  "opens nothing for an answer with the wrong id": (family) =>
    closed(family, newName(), { fault: "wrong id" }),
  "delivers a malformed answer, and opens nothing": (family) =>
    closed(family, newName(), { fault: "malformed" }),
};

/** Runs a case on each path, with new names and addresses. The clients run at the same time. */
export async function expectCase(
  network: NameNetwork,
  paths: readonly Path[],
  write: AnswerCase,
  records = 200,
): Promise<void> {
  const scripts = paths.map((path) => ({ ...path, ...write(path.family, records) }));
  await network.setNames(Object.assign({}, ...scripts.map(({ zone }) => zone)));
  const runs = [...new Set(paths.map(({ client }) => client))].map(async (client) => {
    const own = scripts.filter((script) => script.client === client);
    const first = own.flatMap(({ resolver, earlier: name }) => (name ? { resolver, name } : []));
    if (first.length > 0) await client.call("lookUpEach", first);
    const outcomes = await client.call("lookUpEach", own.map(requestOf));
    const faults = own.flatMap(({ title, opens }, at) => {
      const { answers = 0, addresses = [], reached = [] } = outcomes[at] ?? {};
      if (answers === 0) return `${title}: no answer`;
      if (opens === undefined) return [];
      if (addresses.toSorted().join() !== opens.toSorted().join())
        return `${title}: the answer has ${addresses.length} addresses, and not the given ones`;
      return reached.length < Math.min(opens.length, MAX_CALLS) ? `${title}: a call was lost` : [];
    });
    const denied = own.flatMap(({ staysClosed = [] }) => staysClosed);
    const leaked = await client.call("reach", denied, PORTS.allowed, SILENCE_MS);
    const leaking = own.filter(({ staysClosed }) => staysClosed?.some((to) => leaked.includes(to)));
    return [...faults, ...leaking.map(({ title }) => `${title}: a call leaked`)];
  });
  expect((await Promise.all(runs)).flat()).toEqual([]);
}

function requestOf({ resolver, family, lookUp, opens }: Path & Script): LookUp {
  const calls = opens && { port: PORTS.allowed, maxCalls: MAX_CALLS };
  return { resolver, types: [family === 4 ? "A" : "AAAA"], ...calls, ...lookUp };
}
