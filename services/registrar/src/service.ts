import type { ServiceMain } from "@ringwall/bus";
import { registrarEnv } from "./edge/registrar-env.ts";
import { OWN_OPTIONS, type RegistrarFlags } from "./options.ts";
import { createRegistrar } from "./registrar.ts";

/** The registrar as a service: what its own process and `ringwall serve` run. */
export const registrarService: ServiceMain<RegistrarFlags> = {
  service: "registrar",
  description: "Knows workloads and their endpoints",
  own: OWN_OPTIONS,
  create: (env) => createRegistrar(registrarEnv(env)),
  // Without its adapter a registrar that should have one only seems to serve: it fails with it.
  beside: async (options, registrar, signal) => {
    if (options.own.kubernetes === "on") {
      const { runAdapter } = await import("./edge/run-adapter.ts");
      await runAdapter(options, registrar, signal);
    }
  },
};
