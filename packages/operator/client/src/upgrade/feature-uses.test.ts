import { create } from "@bufbuild/protobuf";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { beforeAll, expect, it } from "vitest";
import { bytesOf } from "../bytes.ts";
import { findFeatureUses, refuseNewFeatures } from "./feature-uses.ts";
import { NEW_FEATURES, PREVIOUS_RELEASE } from "./new-features.ts";

const PATH = "policy/address-group/a/address-group.yaml";
const LATER = "0.100.0";
const NETMASK = {
  name: "a netmask",
  remedy: "write a prefix length",
  documents: { kinds: ["AddressGroup"], isUsedBy: ({ cidrs }) => `${cidrs}`.includes("/255.") },
};

const group = (cidr) => `kind: AddressGroup\nname: a\ncidrs: [${cidr}]\n`;

/** Checks a commit against services with these releases. */
function check(cidr, releases) {
  const statuses = Object.entries(releases).map(([service, release]) =>
    create(ServiceStatusResponseSchema, { service, instance: "a", release }),
  );
  const puts = [{ layer: "core", path: PATH, bytes: bytesOf(group(cidr)) }];
  return refuseNewFeatures({ callAll: async () => statuses }, puts);
}

beforeAll(() => {
  NEW_FEATURES.push(NETMASK);
  return () => NEW_FEATURES.pop();
});

it.each(["renderer", "version-keeper", "flow-keeper", "registrar"])(
  "a new feature is refused while an older %s runs",
  async (old) => {
    for (const release of ["", PREVIOUS_RELEASE]) {
      const releases = { renderer: LATER, [old]: release };
      await expect(check("10.0.0.0/255.0.0.0", releases)).rejects.toThrow(`${old} a is too old`);
      await check("10.0.0.0/8", releases);
    }
  },
);

it("a new feature needs the answer of a renderer", async () => {
  const netmask = "10.0.0.0/255.0.0.0";
  await expect(check(netmask, { "version-keeper": LATER })).rejects.toThrow("no renderer");
  await check(netmask, { "version-keeper": LATER, renderer: LATER });
});

it("finds a feature in both layers, but not in another kind or in text that is no map", () => {
  const text = group("10.0.0.0/255.0.0.0");
  const files = [
    { layer: "core", path: PATH, text },
    { layer: "overlay", path: PATH, text },
    { layer: "core", path: "policy/service/a/service.yaml", text },
    ...["", "null", "cidrs: ["].map((text) => ({ layer: "core", path: PATH, text })),
  ];
  expect(findFeatureUses(files)).toEqual([
    { feature: NETMASK, files: [`core/${PATH}`, `overlay/${PATH}`] },
  ]);
});
