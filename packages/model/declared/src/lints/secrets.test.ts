import { describe, expect, it } from "vitest";
import { parseJson } from "../json/parse-json.ts";
import { scanSecrets } from "./secrets.ts";

const REFERENCE = '{"type":"Referenced","data":{"providerName":"p","secretName":"s"}}';
const scan = (text: string, paths: readonly string[] = [], secretPathsAreAll = paths.length > 0) =>
  scanSecrets(parseJson(text), "config.json", {
    secretPaths: paths.map((key) => ({ file: "config.json", keys: [key] })),
    secretPathsAreAll,
  }).map(({ path, kind }) => `${path} ${kind}`);

describe("scanSecrets", () => {
  it("finds an embedded secret anywhere, once", () => {
    const embedded = '{"type":"Embedded","data":{"password":"x"}}';
    expect(scan(`{"a":[1,${embedded}]}`)).toEqual(["$.a[1] embedded"]);
    expect(scan(`{"password":${embedded}}`, ["password"])).toEqual(["$.password embedded"]);
  });

  it("allows only null or an exact reference at a secret path", () => {
    expect(scan('{"password":null}', ["password"])).toEqual([]);
    expect(scan(`{"password":${REFERENCE}}`, ["password"])).toEqual([]);
    for (const value of ['""', "5", "{}", "[]", "false", REFERENCE.replace('"s"', "1")]) {
      expect(scan(`{"password":${value}}`, ["password"])).toEqual(["$.password plaintext"]);
    }
  });

  it("uses key names when a type has no secret paths, and allows references", () => {
    expect(scan('{"dbPASSWORD":"x","a":{"Secrets":["y",""]},"secret":""}')).toEqual([
      "$.dbPASSWORD plaintext",
      "$.a.Secrets[0] plaintext",
    ]);
    expect(scan(`{"password":${REFERENCE}}`)).toEqual([]);
    expect(scan('{"dbPassword":"x"}', ["password"])).toEqual([]);
  });

  it("also uses key names when the secret paths are incomplete, and reports each secret once", () => {
    const text = '{"token":"x","password":"y"}';
    const places = ["$.token plaintext", "$.password plaintext"];
    expect(scan(text, ["token"], false).sort()).toEqual([...places].sort());
    expect(scan(text, ["password"], false)).toEqual(["$.password plaintext"]);
  });

  it("finds the encrypted objects in which a secret provider keeps its secrets", () => {
    const kept = '{"ciphertext":"Zm9v","iv":"YQ","tag":"Yg"}';
    expect(scan(`{"settings":{"secrets":{"db":${kept}}}}`)).toEqual([
      "$.settings.secrets.db embedded",
    ]);
    expect(scan('{"ciphertext":""}')).toEqual([]);
  });
});
