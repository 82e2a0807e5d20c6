import { create } from "@bufbuild/protobuf";
import { OperatorError } from "@ringwall/basics";
import { PolicyTree } from "@ringwall/policy";
import { GetTreeResponseSchema, Layer, toHex } from "@ringwall/wire";
import { describe, expect, it } from "vitest";
import type { Operator } from "../operator.ts";
import { sha256 } from "./blobs.ts";
import { TreeReader } from "./tree-reader.ts";

const PAGE = 60;

function service(number: number, port = 80) {
  const name = `s${`${number}`.padStart(3, "0")}`;
  const text = `kind: Service\nname: ${name}\nports: [${port}]\n`;
  const data = new TextEncoder().encode(text);
  const path = `policy/service/${name}/service.yaml`;
  return { layer: "core", path, text, data, sha256: sha256(data), size: data.length } as const;
}

const HEAD = Array.from({ length: 100 }, (_, number) => service(number));

/** Reads `files` from a version-keeper whose head is `HEAD`, and counts the requests. */
async function read(files: typeof HEAD, keeper: "same release" | "other release" | "failing") {
  const calls: Record<string, number> = {};
  const tree = new PolicyTree();
  for (const { layer, path, text } of HEAD) tree.put(layer, path, text);
  const call = async (verb: string, request: { after: string; sha256: Uint8Array }) => {
    calls[verb] = (calls[verb] ?? 0) + 1;
    if (verb === "config.get-blob") {
      const file = files.find((each) => toHex(each.sha256) === toHex(request.sha256));
      return { count: 1, data: file?.data };
    }
    if (keeper === "failing") throw new OperatorError("transport", "no answer");
    const rest = HEAD.filter(({ path }) => `${Layer.CORE}/${path}` > request.after);
    const page = rest.slice(0, PAGE);
    const parsed = page.map(({ layer, path }) => tree.serialize(layer, path) ?? "");
    return create(GetTreeResponseSchema, {
      files: page.map(({ path, sha256 }) => ({ layer: Layer.CORE, path, sha256 })),
      parsedDocuments: keeper === "same release" ? parsed : [],
      more: rest.length > PAGE,
    });
  };
  const { documents } = await new TreeReader().read({ call } as unknown as Operator, files);
  const expected = new PolicyTree();
  for (const { layer, path, text } of files) expected.put(layer, path, text);
  expect(documents).toStrictEqual(expected.effective().documents);
  return calls;
}

describe("TreeReader", () => {
  it("reads a large tree with one request for each page, and downloads no file", async () => {
    expect(await read(HEAD, "same release")).toEqual({ "config.tree": 2 });
  });

  it("downloads only the files whose bytes differ from the head's", async () => {
    const older = [...HEAD.with(7, service(7, 81)), service(100)];
    expect(await read(older, "same release")).toEqual({ "config.tree": 2, "config.get-blob": 2 });
  });

  it.each(["other release", "failing"] as const)(
    "parses every file itself beside this version-keeper: %s",
    async (keeper) => {
      expect(await read(HEAD, keeper)).toEqual({ "config.tree": 1, "config.get-blob": 100 });
    },
  );

  it("does not ask for the whole tree to read a few files", async () => {
    expect(await read(HEAD.slice(0, 5), "same release")).toEqual({ "config.get-blob": 5 });
  });
});
