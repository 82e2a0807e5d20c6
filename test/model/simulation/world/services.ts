import type { Reducer } from "@ringwall/actor";
import { createGateway } from "@ringwall/agent-gateway";
import { createRegistrar } from "@ringwall/registrar";
import { createRenderer } from "@ringwall/renderer";
import type { Names } from "@ringwall/streams";
import { createKeeper } from "@ringwall/version-keeper";
import { ENVIRONMENT } from "../schedule/estate.ts";
import type { Setting } from "../schedule/move.ts";

/** Services of a simulated control plane. */
export const SERVICES = ["registrar", "renderer", "keeper", "gateway"] as const;

export type Service = (typeof SERVICES)[number];

/** Keeper intervals shortened from hours to seconds. */
const HURRIED_KEEPER = {
  checkpointRecords: 12,
  checkpointMs: 20_000,
  checkpointLookMs: 1500,
  trimAfterMs: 15_000,
  collectMs: 5000,
  collectAfterMs: 20_000,
  keepBodiesMs: 30_000,
  contentBytes: 4000,
};

/** Creates the reducer for one incarnation of a service instance. */
export function createService(
  service: Service,
  instance: string,
  names: Names,
  { hurried, hasSnapshots }: Pick<Setting, "hurried" | "hasSnapshots">,
  wideGuests?: number,
): Reducer {
  const env = { names, instance, environment: ENVIRONMENT };
  switch (service) {
    case "registrar":
      return createRegistrar({
        ...env,
        options: {
          ...(hurried && { staleAfterMs: 15_000, expireAfterMs: 40_000 }),
          ...(hasSnapshots && { snapshotWorkloads: 1 }),
        },
      });
    case "renderer":
      return createRenderer({
        ...env,
        options: { ...(hurried && { contentAgeMs: 3000 }), ...(wideGuests && { wideGuests }) },
      });
    case "keeper":
      return createKeeper({ ...env, options: hurried ? HURRIED_KEEPER : {} });
    case "gateway":
      return createGateway({ ...env, options: hurried ? { heartbeatMs: 4000 } : {} });
  }
}
