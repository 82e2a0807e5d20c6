import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Metafile } from "esbuild";
import type { Runtime } from "./runtimes.ts";

interface Component {
  readonly type: "library" | "application";
  readonly name: string;
  readonly version: string;
  readonly purl: string;
  readonly licenses: readonly { readonly expression: string }[];
  readonly properties?: readonly { readonly name: string; readonly value: string }[];
}

/**
 * Returns a CycloneDX 1.6 bill of materials that lists each bundled library once, and the runtimes of the
 * host packages, sorted by package URL.
 */
export function billOfMaterials(
  root: string,
  version: string,
  bundles: readonly Metafile[],
  runtimes: readonly Runtime[],
) {
  const components = new Map<string, Component>();
  for (const { pinned, license, ...identity } of runtimes) {
    components.set(identity.purl, {
      type: "application",
      ...identity,
      licenses: [{ expression: license }],
      properties: [{ name: "ringwall:pinned-version", value: pinned }],
    });
  }
  for (const file of bundles.flatMap(({ inputs }) => Object.keys(inputs))) {
    const folder = /^.*node_modules\/(?:@[^/]+\/)?[^/]+/.exec(file)?.[0];
    if (folder === undefined) continue;
    const manifest: unknown = JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
    const component = componentOf(manifest as Manifest); // npm installs nothing without these fields
    components.set(component.purl, component);
  }
  return {
    bomFormat: "CycloneDX",
    specVersion: "1.6",
    version: 1,
    metadata: {
      component: {
        type: "application",
        name: "ringwall",
        version,
        purl: `pkg:npm/ringwall@${version}`,
      },
    },
    components: [...components.values()].sort((a, b) => (a.purl < b.purl ? -1 : 1)),
  };
}

interface Manifest {
  readonly name: string;
  readonly version: string;
  readonly license?: string;
}

function componentOf({ name, version, license }: Manifest): Component {
  return {
    type: "library",
    name,
    version,
    purl: `pkg:npm/${name.replace("@", "%40")}@${version}`,
    licenses: license === undefined ? [] : [{ expression: license }],
  };
}
