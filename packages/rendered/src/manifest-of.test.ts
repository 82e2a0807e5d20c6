import { fromBinary } from "@bufbuild/protobuf";
import { BodyManifestSchema } from "@ringwall/wire";
import * as fc from "fast-check";
import { expect, it } from "vitest";
import {
  assembleManifest,
  type Canonical,
  canonical,
  content,
  contentSets,
  digestOfManifest,
  manifestOf,
  peerSet,
  RulePool,
} from "./index.ts";
import { policy } from "./policies.arbitrary.ts";

it("describes and hashes a policy as the generated codec does", async () => {
  const property = fc.property(policy, (input) => {
    const { digest, objects } = content(input);
    const decoded = fromBinary(BodyManifestSchema, objects.get(digest) ?? new Uint8Array());
    expect(manifestOf(canonical(input))).toEqual(decoded);
    expect(digestOfManifest(decoded)).toBe(digest);
  });
  await fc.assert(property, { numRuns: 300 });
});

it("assembles equal policies with a pool of rules, and shares the rules and routes", async () => {
  const pool = new RulePool();
  const sets = new Map<string, Canonical<string[]>>();
  const getSet = (digest: string) => sets.get(digest) ?? peerSet([]);
  const property = fc.property(policy.map(canonical), (whole) => {
    for (const { digest, members } of contentSets(whole).values()) {
      if (!sets.has(digest)) sets.set(digest, members);
    }
    const build = () =>
      assembleManifest(manifestOf(whole), content(whole).digest, getSet, whole.version, pool);
    const [one, other] = [build(), build()];
    expect(one).toEqual(whole);
    for (const list of ["inboundRules", "orderedRules", "outboundRoutes"] as const) {
      for (const [at, rule] of one[list].entries()) expect(other[list][at]).toBe(rule);
    }
  });
  await fc.assert(property, { numRuns: 300 });
});
