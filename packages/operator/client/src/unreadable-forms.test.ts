import { create } from "@bufbuild/protobuf";
import { ServiceStatusResponseSchema } from "@ringwall/wire";
import { expect, it } from "vitest";
import { bytesOf } from "./bytes.ts";
import type { Operator } from "./operator.ts";
import { refuseUnreadableForms } from "./unreadable-forms.ts";

/** Checks a commit against services that are current or not, by name. */
function check(cidr: string, services: Readonly<Record<string, boolean>>): Promise<void> {
  const statuses = Object.entries(services).map(([service, readsPastedForms]) =>
    create(ServiceStatusResponseSchema, { service, instance: "a", readsPastedForms }),
  );
  const operator = { callAll: () => Promise.resolve(statuses) } as unknown as Operator;
  const bytes = bytesOf(`kind: AddressGroup\nname: a\ncidrs: [${cidr}]\n`);
  const path = "policy/address-group/a/address-group.yaml";
  return refuseUnreadableForms(operator, [{ layer: "core", path, bytes }]);
}

it.each(["renderer", "version-keeper", "flow-keeper"])(
  "an older %s gets no netmask",
  async (old) => {
    const services = { renderer: true, [old]: false };
    await expect(check("10.0.0.0/255.0.0.0", services)).rejects.toThrow(`${old} a is too old`);
    await check("10.0.0.0/8", services);
  },
);

it("a netmask needs the answer of a renderer, but no current gateway", async () => {
  await expect(check("10.0.0.0/255.0.0.0", { "version-keeper": true })).rejects.toThrow(
    "no renderer",
  );
  await check("10.0.0.0/255.0.0.0", { renderer: true, "agent-gateway": false });
});

it("a Containers document is refused while any older service runs", async () => {
  const commit = (knowsContainers: boolean) => {
    const statuses = [
      create(ServiceStatusResponseSchema, { service: "renderer", knowsContainers: true }),
      create(ServiceStatusResponseSchema, { service: "registrar", instance: "a", knowsContainers }),
    ];
    const operator = { callAll: () => Promise.resolve(statuses) } as unknown as Operator;
    const path = "policy/containers/shop/containers.yaml";
    return refuseUnreadableForms(operator, [{ layer: "core", path, bytes: bytesOf("") }]);
  };
  await expect(commit(false)).rejects.toThrow("registrar a is too old");
  await commit(true);
});
