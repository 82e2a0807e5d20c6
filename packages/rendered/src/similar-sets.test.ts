import { create } from "@bufbuild/protobuf";
import { WorkloadPolicySchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import { assemble, content } from "./content.ts";
import { bytesOfSet, CONTENT_TYPES, digestOfBytes } from "./digest.ts";
import { knownDifference } from "./set-difference.ts";
import { peerSet } from "./sets.ts";
import { SimilarSets } from "./similar-sets.ts";

const peer = (index: number) => `10.0.${index >> 8}.${index & 255}/32`;
const BASE = peerSet(Array.from({ length: 1500 }, (_, index) => peer(2 * index)));
const BASE_BYTES = bytesOfSet(BASE);

function derive(bytes: Uint8Array): readonly string[] | undefined {
  const sets = new SimilarSets();
  sets.add("peers", BASE_BYTES, BASE);
  return sets.derive("peers", bytes, digestOfBytes(CONTENT_TYPES.peers, bytes));
}

it("derives any set with a few edits, and notes the exact difference", async () => {
  const ends = fc.constantFrom("1.0.0.0/8", "fd00::/64", ...BASE.slice(0, 1), ...BASE.slice(-1));
  const toggles = fc.uniqueArray(fc.oneof(fc.nat(3000).map(peer), ends), {
    minLength: 1,
    maxLength: 40,
    size: "max",
  });
  await fc.assert(
    fc.property(toggles, (toggled) => {
      const added = toggled.filter((each) => !BASE.includes(each)).sort();
      const removed = toggled.filter((each) => BASE.includes(each)).sort();
      const members = [...BASE.filter((each) => !removed.includes(each)), ...added].sort();
      const derived = derive(bytesOfSet(members)) ?? [];
      expect(derived).toEqual(members);
      expect(knownDifference(BASE, derived)).toEqual({ added, removed });
    }),
  );
});

it.each([
  ["very different", bytesOfSet(BASE.slice(100))],
  ["unsorted", bytesOfSet([...BASE, "1.0.0.0/8"])],
  ["not normalised", bytesOfSet([...BASE, "9.0.0.1"])],
  ["truncated", BASE_BYTES.subarray(0, -1)],
  ["followed by an unknown field", Buffer.concat([BASE_BYTES, Uint8Array.of(0x10, 1)])],
])("derives nothing from a set that is %s", (_name, bytes) => {
  expect(derive(bytes)).toBeUndefined();
});

it("assemble derives a large set from the one that it read before", () => {
  const read = (peerCidrs: string[]) => {
    const inboundRules = [{ ruleId: "dns/udp", peerCidrs }];
    const { digest, objects } = content(create(WorkloadPolicySchema, { inboundRules }));
    const policy = assemble(objects.get(digest) ?? new Uint8Array(), (set) => objects.get(set), 1n);
    return policy.inboundRules[0]?.peerCidrs ?? [];
  };
  const difference = knownDifference(read(BASE), read([...BASE, peer(1)]));
  expect(difference).toEqual({ added: [peer(1)], removed: [] });
});
