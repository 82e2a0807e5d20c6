import { openFallback } from "@ringwall/rendered/decide";
import { parseProtocolPorts } from "@ringwall/wire";
import { expect, it } from "vitest";
import { assembleConfiguration } from "../documents/assemble.ts";
import { readDocuments } from "../documents/read-document.ts";
import { rulesetCompiler } from "../ruleset-compiler.ts";
import { checkStoredForms } from "./admit.ts";

const OLD = `kind: Ruleset
name: kubernetes-nodes
scope: role=node
rules:
  - { name: api-server, peers: [role=node], ports: [6443] }
  - { name: kubelet, peers: [role=node], ports: [10250] }
---
kind: Ruleset
name: kubernetes-etcd
scope: role=node
rules:
  - { name: etcd, peers: [role=node], ports: [2379-2380] }`;

const FALLBACK = ["tcp/22", "tcp/6443", "tcp/10250", "tcp/2379-2380"].map(parseProtocolPorts);

it.each([
  ["as shipped", OLD, [22, 6443, 10_250, 2379], 3],
  ["with a renamed rule", OLD.replace("api-server", "api"), [22, 10_250, 2379], 2],
  ["with another port in a rule", OLD.replace("[6443]", "[22, 6443]"), [10_250, 2379], 2],
])("the node baseline of 0.8.0, %s, leaves fallback ports open", (_, text, open, warnings) => {
  const { configuration } = assembleConfiguration(readDocuments(text, "nodes.yaml").documents);
  const rules = configuration.rulesets.flatMap(rulesetCompiler(configuration).compile);
  expect(openFallback(rules, FALLBACK).map(({ ports }) => ports[0].start)).toEqual(open);
  expect(checkStoredForms(configuration)).toMatchObject(
    Array(warnings).fill({ rule: "fallback-open", warning: true }),
  );
});
