import { type Check, fail, ok, warn } from "./check.ts";

/** The oldest versions that an enforcing agent supports. A test compares docs/setup/install.md with them. */
export const OLDEST_SUPPORTED = { kernel: "5.10", nft: "1.0.0", systemd: "244" } as const;

type Component = keyof typeof OLDEST_SUPPORTED;

const ADVICE: Readonly<Record<Component, string>> = {
  kernel: `agents that enforce need Linux ${OLDEST_SUPPORTED.kernel} or newer`,
  nft: `install nftables ${OLDEST_SUPPORTED.nft} or newer; older ones record no flows`,
  systemd: `use systemd ${OLDEST_SUPPORTED.systemd} or newer; older ones refuse ringwall-rules.service`,
};

/** Compares the first version number in `reported`, such as "nftables v1.0.6", with the oldest supported. */
export function versionCheck(component: Component, reported: string): Check {
  const actual = /\d+(?:\.\d+)*/.exec(reported)?.[0].split(".").map(Number);
  if (actual === undefined)
    return warn(component, `unknown version: ${reported}`, ADVICE[component]);
  const differences = OLDEST_SUPPORTED[component]
    .split(".")
    .map((part, index) => (actual[index] ?? 0) - Number(part));
  const isOlder = (differences.find((difference) => difference !== 0) ?? 0) < 0;
  return isOlder ? fail(component, reported, ADVICE[component]) : ok(component, reported);
}
