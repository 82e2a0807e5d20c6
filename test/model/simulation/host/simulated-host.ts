import { registerHooks } from "node:module";

/** Modules of these packages get the simulated file system, processes, timers and sockets. No simulated host has a boot gate. */
const ON_HOSTS =
  /\/packages\/(host\/(agent|flow-recorder|guest-tables|host-network|host-table|nftables)\/src\/(?!boot-gate\/)|base\/files\/src\/(derived|durable|journal)-file|base\/basics\/src\/run-program)/;

const here = (file: string) => new URL(file, import.meta.url).href;

const MODULES: Readonly<Record<string, string>> = {
  "node:fs/promises": here("files.ts"),
  "node:child_process": here("programs.ts"),
  "node:timers/promises": here("timers.ts"),
  "@ringwall/netlink": here("netlink.ts"),
};

const TIME = `import { clearTimeout, performance, setTimeout } from "${here("time.ts")}"; `;
const DEADLINE_TIME = `import { clearTimeout, Date, performance, setTimeout } from "${here("deadline-time.ts")}"; `;

/**
 * Installs module hooks that run the unmodified agent on simulated hosts. Call it before importing
 * the agent.
 */
export function simulateHosts(): void {
  registerHooks({
    resolve: (specifier, context, nextResolve) => {
      const url = MODULES[specifier];
      return url !== undefined && ON_HOSTS.test(context.parentURL ?? "")
        ? { url, shortCircuit: true }
        : nextResolve(specifier, context);
    },
    load: (url, context, nextLoad) => {
      const result = nextLoad(url, context);
      const { source } = result;
      if (!ON_HOSTS.test(url) || source === undefined || source === null) return result;
      const text = typeof source === "string" ? source : new TextDecoder().decode(source);
      return { ...result, source: (url.includes("/deadlines/") ? DEADLINE_TIME : TIME) + text };
    },
  });
}
