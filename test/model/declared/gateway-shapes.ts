import { readFileSync } from "node:fs";
import { Content, type LiveTrees, treeOf } from "@ringwall/declared";
import { gatewayJson } from "./json-texts.ts";

/**
 * Statistics of one resource type on real Ignition gateways: a row of
 * test/vectors/ignition-types.tsv.
 */
interface TypeFacts {
  readonly type: string;
  readonly isSingleton: boolean;
  readonly withUuid: number;
  readonly units: number;
  readonly files: number;
  readonly depths: readonly [least: number, most: number];
  readonly collections: string;
  readonly gateways: number;
  /** File and key path of each secret that was seen. */
  readonly secrets: readonly (readonly [file: string, path: string])[];
  /** File extensions of the unit's non-JSON files. */
  readonly endings: readonly string[];
}

/** A synthetic gateway that follows the table's statistics, and its units that hold a secret. */
export interface ShapedGateway {
  readonly live: LiveTrees;
  readonly withSecret: ReadonlySet<string>;
}

const GATEWAYS = 33;
/** For types that can hold secrets, one unit in this many does. */
const SECRET_EVERY = 3;
/** For types that can be copied into a mode, one unit in this many has a copy. */
const COPY_EVERY = 4;
const ONE_LINE = /\/(?:schedule|namespace-server-set|quickstart)$/;
const WITHOUT_CONFIG = /^ignition\/(?:images|tag-definition|tag-type-definition)$/;

/** Generates gateways that together have as many units of each type as the table lists. */
export function shapedGateways(): ShapedGateway[] {
  const table = readFileSync(new URL("../../vectors/ignition-types.tsv", import.meta.url), "utf8");
  const facts = table.trimEnd().split("\n").slice(1).map(factsOf);
  return Array.from({ length: GATEWAYS }, (_, gateway) => shaped(facts, gateway));
}

function factsOf(line: string): TypeFacts {
  const [type = "", kind = "", , withUuid, , depth = "", collections = "", gateways, units, files] =
    line.split("\t");
  const [secrets = "-", endings = "-"] = line.split("\t").slice(-2);
  const [least = 0, most = least] = depth.split("-").map(Number);
  return {
    type,
    isSingleton: kind === "singleton",
    withUuid: Number(withUuid),
    units: Number(units),
    files: Number(files),
    depths: [least, most],
    collections,
    gateways: Number(gateways),
    secrets: [...secrets.matchAll(/(\S+\.json):\$\.(\S+)/g)].map(([, file = "", path = ""]) => [
      file,
      path,
    ]),
    endings: endings === "-" ? [] : endings.split(","),
  };
}

function shaped(facts: readonly TypeFacts[], gateway: number): ShapedGateway {
  const core: [string, Content][] = [];
  const environment: [string, Content][] = [];
  const withSecret = new Set<string>();
  for (const fact of facts.filter(({ collections }) => collections !== "local")) {
    for (let unit = gateway; gateway < fact.gateways && unit < fact.units; unit += fact.gateways) {
      const key = keyOf(fact, unit);
      const isSecret = fact.secrets.length > 0 && unit % SECRET_EVERY === 0;
      if (isSecret) withSecret.add(key);
      const files = filesOf(fact, unit, isSecret).map(([name, text]): [string, Content] => [
        `${key}/${name}`,
        Content.ofText(text),
      ]);
      core.push(...files);
      if (fact.collections === "core+mode" && unit % COPY_EVERY === 0) environment.push(...files);
    }
  }
  return { live: { core: treeOf(core), environment: treeOf(environment) }, withSecret };
}

function keyOf({ type, isSingleton, depths: [least, most] }: TypeFacts, unit: number): string {
  if (isSingleton) return type;
  const depth = least + (unit % (most - least + 1));
  const folders = Array.from({ length: depth - 1 }, (_, level) => `Area ${level}`);
  return [type, ...folders, `Unit ${unit}`].join("/");
}

function filesOf(fact: TypeFacts, unit: number, isSecret: boolean): [string, string][] {
  const { type, withUuid, endings } = fact;
  if (/^ignition\/tag-(?:type-)?definition$/.test(type)) return tagFiles(fact, unit);
  const members = new Map<string, object>();
  if (!WITHOUT_CONFIG.test(type)) members.set("config.json", { enabled: true, note: "a = b" });
  for (const [file, path] of isSecret ? fact.secrets : []) {
    members.set(file, withSecretAt(members.get(file) ?? {}, path.split(".")));
  }
  const write = ONE_LINE.test(type) ? JSON.stringify : gatewayJson;
  const texts = [...members].map(([name, value]): [string, string] => [name, write(value)]);
  const ending = endings[unit % endings.length];
  if (ending !== undefined) {
    texts.push([`upload.${ending}`, ending === "txt" ? "one\ntwo\n" : "one\r\ntwo\r\n"]);
  }
  const attributes = unit < withUuid ? { uuid: `uuid-${unit}` } : {};
  const names = texts.map(([name]) => name);
  return [["resource.json", gatewayJson({ scope: "A", files: names, attributes })], ...texts];
}

/** Generates a tag folder's files. Most tag folders hold only their marker file. */
function tagFiles({ units, files }: TypeFacts, unit: number): [string, string][] {
  const hasMember = unit % Math.round(units / (files - units)) === 0;
  const marker = { scope: "A", files: hasMember ? ["tags.json"] : [], attributes: {} };
  const texts: [string, string][] = [["unary-resource.json", gatewayJson(marker)]];
  return hasMember ? [...texts, ["tags.json", gatewayJson({ tags: [] })]] : texts;
}

/**
 * Adds a secret at a key path, in the form that gateways use. `*` is any key and `[]` is a list.
 */
function withSecretAt(value: object, [key = "", ...rest]: readonly string[]): object {
  const name = key === "*" ? "any" : key.replace("[]", "");
  const inner =
    rest.length > 0
      ? withSecretAt((Reflect.get(value, name) as object | undefined) ?? {}, rest)
      : key === "ciphertext" || /hash/i.test(key)
        ? "S3CRET00000000"
        : { type: "Embedded", data: { ciphertext: "S3CRET00000000" } };
  return { ...value, [name]: key.endsWith("[]") ? [inner] : inner };
}
