import { rm } from "node:fs/promises";
import { EXIT_CODES } from "@ringwall/cli";
import { SERVICE_NAMES } from "@ringwall/keys";
import { expect, it, onTestFinished } from "vitest";
import { NEW_FEATURES } from "../../../../packages/operator/client/src/upgrade/new-features.ts";
import { ControlPlane } from "../../../support/plane/control-plane.ts";
import { loadReleased, PREVIOUS_COMMIT, unpackRelease } from "./unpack-release.ts";

const NAMES = ["a", "b", "c", "d"];

const groups = (cidr) =>
  NAMES.map((name) => `kind: AddressGroup\nname: ${name}\ncidrs: [${cidr}]\n`).join("---\n");

it("a listed feature waits for the last old service, and doctor then names its documents", async () => {
  // The CLI runs in this process, so it takes netmasks for a new feature.
  NEW_FEATURES.push({
    name: "a netmask",
    remedy: "write a prefix length",
    documents: { kinds: ["AddressGroup"], isUsedBy: ({ cidrs }) => `${cidrs}`.includes("/255.") },
  });
  const root = await unpackRelease(PREVIOUS_COMMIT);
  onTestFinished(() => rm(root, { recursive: true, force: true }));
  await loadReleased(root, "test-server/src/test-keys.ts").testKeys();
  await using plane = await ControlPlane.start({ root, separate: true });
  const apply = (cidr) => plane.ringwall(["apply", "-f", "-"], groups(cidr));
  const downgradeChecks = async () => {
    const { checks } = JSON.parse((await plane.ringwall(["doctor", "--json"])).stdout);
    return checks.filter(({ subject }) => subject === "downgrade");
  };

  expect(await apply("10.0.0.0/16")).toMatchObject({ code: 0 });
  const [readable] = await downgradeChecks();
  expect(readable.found).toMatch(/^[\d.]+ can read every document$/);

  await plane.stop(SERVICE_NAMES.filter((name) => name !== "flow-keeper"));
  const oldFlowKeeper = plane.process("flow-keeper");
  for (const service of SERVICE_NAMES) await plane.add(service);
  await plane.ready();
  const head = await plane.operator.head();
  expect(await apply("10.0.0.0/255.0.0.0")).toMatchObject({
    code: EXIT_CODES.refused,
    stderr: expect.stringMatching(/flow-keeper \S+ is too old to read a netmask; nothing was/),
  });
  expect(await plane.operator.head()).toEqual(head);

  await oldFlowKeeper.stop();
  expect(await apply("10.0.0.0/255.0.0.0")).toMatchObject({ code: 0 });
  const files = NAMES.map((name) => `core/policy/address-group/${name}/address-group.yaml`);
  expect(await downgradeChecks()).toEqual([
    {
      subject: "downgrade",
      verdict: "ok",
      found: expect.stringContaining(`cannot read a netmask in ${files.join(", ")}`),
      todo: "before a downgrade, write a prefix length",
    },
  ]);
  const text = (await plane.ringwall(["doctor"])).stdout.replace(/\s+/g, " ");
  expect(text).toContain(`address group ${NAMES[2]} and 1 more; --json lists all`);

  expect(await apply("10.0.0.0/8")).toMatchObject({ code: 0 });
  expect(await downgradeChecks()).toEqual([readable]);
}, 600_000);
