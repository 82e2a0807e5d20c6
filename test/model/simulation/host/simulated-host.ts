import { registerHooks } from "node:module";

/** Modules under this path get the simulated file system, processes and timers. */
const ON_HOSTS = "/packages/agent/src/";

const here = (file: string) => new URL(file, import.meta.url).href;

const MODULES: Readonly<Record<string, string>> = {
  "node:fs/promises": here("files.ts"),
  "node:child_process": here("programs.ts"),
};

const TIME = `import { clearTimeout, performance, setTimeout } from "${here("time.ts")}"; `;

/**
 * Installs module hooks that run the unmodified agent on simulated hosts. Call it before importing
 * the agent.
 */
export function simulateHosts(): void {
  registerHooks({
    resolve: (specifier, context, nextResolve) => {
      const url = MODULES[specifier];
      return url !== undefined && context.parentURL?.includes(ON_HOSTS) === true
        ? { url, shortCircuit: true }
        : nextResolve(specifier, context);
    },
    load: (url, context, nextLoad) => {
      const result = nextLoad(url, context);
      const { source } = result;
      if (!url.includes(ON_HOSTS) || source === undefined || source === null) return result;
      const text = typeof source === "string" ? source : new TextDecoder().decode(source);
      return { ...result, source: TIME + text };
    },
  });
}
