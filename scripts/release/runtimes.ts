import { NATS_SERVER_VERSION } from "../../packages/base/installation/src/tools/nats-server.mjs";
import { NODE_VERSION } from "./shipped-node.ts";

/** A third-party program that the host packages contain. */
export interface Runtime {
  readonly name: string;
  /** The version that is packed. */
  readonly version: string;
  /** The version that a release should have. */
  readonly pinned: string;
  readonly purl: string;
  readonly license: string;
}

/** Describes the packed nats-server and Node, given their versions. */
export function describeRuntimes(nats: string, node: string): Runtime[] {
  return [
    {
      name: "nats-server",
      version: nats,
      pinned: NATS_SERVER_VERSION,
      purl: `pkg:golang/github.com/nats-io/nats-server/v2@v${nats}`,
      license: "Apache-2.0",
    },
    {
      name: "node",
      version: node,
      pinned: NODE_VERSION,
      purl: `pkg:generic/node@${node}`,
      license: "MIT",
    },
  ];
}

/** Returns a warning for each runtime that differs from its pinned version. */
export function unpinnedWarnings(runtimes: readonly Runtime[]): string[] {
  return runtimes
    .filter(({ version, pinned }) => version !== pinned)
    .map(
      ({ name, version, pinned }) =>
        `warning: the host packages contain ${name} ${version}, not the pinned ${pinned}`,
    );
}
