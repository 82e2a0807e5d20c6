import { describe, expect, it } from "vitest";
import { stringify } from "yaml";
import { readKubernetesFile } from "./kubernetes-file.ts";

const read = (text: string) => readKubernetesFile("pods.yaml", Buffer.from(text));

/** A list of pods with 10 KB each. */
function listOf(pods: number) {
  const items = Array.from({ length: pods }, (_, index) => ({
    kind: "Pod",
    metadata: { name: `web-${index}`, annotations: { note: `- a\n\n${"b".repeat(10_000)}\n` } },
    spec: { hostNetwork: false, containers: [{ ports: [{ containerPort: 80 }] }] },
  }));
  return { apiVersion: "v1", items, kind: "List", metadata: { resourceVersion: "" } };
}

describe("readKubernetesFile", () => {
  describe.each([2, 110])("with %i pods", (pods) => {
    const list = listOf(pods);
    const yaml = stringify(list, { indentSeq: false });

    it("reads YAML like JSON", () => {
      expect(read(yaml)).toEqual(list);
      expect(read(`\ufeff${JSON.stringify(list)}`)).toEqual(list);
    });

    it("refuses a list that is cut off, because --prune would remove the missing pods", () => {
      expect(() => read(yaml.slice(0, yaml.lastIndexOf("- kind")))).toThrow('"kind" is missing');
    });

    it("names the line of an error", () => {
      const line = yaml.slice(0, yaml.indexOf("name: web-1\n")).split("\n").length;
      expect(() => read(yaml.replace("web-1\n", "*x\n"))).toThrow(`pods.yaml:${line}: `);
    });
  });

  it("reads several documents as one list", () => {
    const items = [{ kind: "Pod" }, { kind: "Service" }];
    expect(read("kind: Pod\n---\nkind: Service\n")).toEqual({ kind: "List", items });
  });
});
