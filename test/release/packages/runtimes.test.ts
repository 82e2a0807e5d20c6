import { describe, expect, it } from "vitest";
import { NATS_SERVER_VERSION } from "../../../packages/base/installation/src/tools/nats-server.mjs";
import { describeRuntimes, unpinnedWarnings } from "../../../scripts/release/runtimes.ts";
import { billOfMaterials } from "../../../scripts/release/sbom.ts";
import { NODE_VERSION } from "../../../scripts/release/shipped-node.ts";

describe("a release build", () => {
  it("has no warning with the pinned nats-server and Node", { tags: "core" }, () => {
    expect(unpinnedWarnings(describeRuntimes(NATS_SERVER_VERSION, NODE_VERSION))).toEqual([]);
  });

  it("warns of other versions, and lists those in the bill of materials", { tags: "core" }, () => {
    const runtimes = describeRuntimes("2.14.6", "26.1.0");
    expect(unpinnedWarnings(runtimes)).toEqual([
      expect.stringContaining(`nats-server 2.14.6, not the pinned ${NATS_SERVER_VERSION}`),
      expect.stringContaining(`node 26.1.0, not the pinned ${NODE_VERSION}`),
    ]);
    expect(billOfMaterials(".", "1.0.0", [], runtimes).components).toMatchObject([
      { name: "node", version: "26.1.0", properties: [{ value: NODE_VERSION }] },
      { name: "nats-server", version: "2.14.6", properties: [{ value: NATS_SERVER_VERSION }] },
    ]);
  });
});
