import { fileURLToPath } from "node:url";
import { describe, expect, it } from "vitest";
import { checkObject } from "./check-object.ts";
import { at, readKustomization, records } from "./manifests.ts";

const pod = { spec: { containers: [{ name: "web", image: "web:1" }] } };
const deployment = {
  apiVersion: "apps/v1",
  kind: "Deployment",
  metadata: { name: "web" },
  spec: { selector: { matchLabels: { app: "web" } }, template: pod },
};

describe("the manifest check", () => {
  it("accepts an object that matches its type", { tags: "core" }, () => {
    expect(checkObject(deployment)).toEqual([]);
  });

  it("names unknown, missing and mistyped fields with their paths", { tags: "core" }, () => {
    const broken = {
      ...deployment,
      spec: { replicas: "two", template: { spec: { containers: [{ imege: "x" }] } } },
    };
    expect(checkObject(broken)).toEqual([
      '.spec.replicas is "two", not a number',
      ".spec.template.spec.containers[0].imege is no field of V1Container",
      ".spec.template.spec.containers[0].name is missing",
      ".spec.selector is missing",
    ]);
  });

  it("rejects an unknown kind", { tags: "core" }, () => {
    expect(checkObject({ apiVersion: "v2", kind: "Pod" })).toEqual(["v2 Pod is not known here"]);
  });
});

it("the agent's DaemonSet shares /run/ringwall with the node", { tags: "core" }, () => {
  const folder = fileURLToPath(new URL("../../../deploy/kubernetes", import.meta.url));
  const agent = readKustomization(folder).find(({ kind }) => kind === "DaemonSet");
  const pod = at(agent?.object, "spec", "template", "spec");
  const mount = records(at(pod, "containers"))
    .flatMap((container) => records(container.volumeMounts))
    .find(({ mountPath }) => mountPath === "/run/ringwall");
  const volume = records(at(pod, "volumes")).find(({ name }) => name === mount?.name);
  expect(at(volume, "hostPath", "path")).toBe("/run/ringwall");
});
