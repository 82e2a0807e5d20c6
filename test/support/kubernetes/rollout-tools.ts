/**
 * The HTTPRoutes of Flagger and of the Gateway API plugin of Argo Rollouts, as the API server stores them, and
 * what those tools do with them. The shapes follow `pkg/router/gateway_api.go` and `pkg/plugin/httproute.go`.
 */
import { isDeepStrictEqual } from "node:util";
import { GATEWAY_GROUP } from "./route-objects.ts";

/** The fields of an HTTPRoute that the tools read. */
export interface ToolRoute {
  readonly metadata: {
    readonly namespace: string;
    readonly name: string;
    readonly generation?: number;
  };
  readonly spec: { readonly parentRefs: readonly object[]; readonly rules: readonly object[] };
  readonly status?: {
    readonly parents: readonly {
      readonly parentRef: object;
      readonly conditions: readonly { type: string; status: string; observedGeneration: number }[];
    }[];
  };
}

function httpRoute(service: string, weights: Readonly<Record<string, number>>): ToolRoute {
  const ofService = { group: "", kind: "Service", port: 80 };
  const backendRefs = Object.entries(weights).map(([name, weight]) => ({
    ...ofService,
    name,
    weight,
  }));
  const matches = [{ path: { type: "PathPrefix", value: "/" } }];
  const head = { apiVersion: `${GATEWAY_GROUP}/v1`, kind: "HTTPRoute" };
  return {
    ...head,
    metadata: { namespace: "pay", name: service },
    spec: { parentRefs: [{ ...ofService, name: service }], rules: [{ matches, backendRefs }] },
  };
}

/** Flagger replaces the whole spec at each step. The dialled Service is no backend, but selects the primary's pods. */
export function flaggerRoute(service: string, canary: number): ToolRoute {
  return httpRoute(service, {
    [`${service}-primary`]: 100 - canary,
    [`${service}-canary`]: canary,
  });
}

/** True if Flagger would skip its turn, because some controller has not accepted the present generation. */
export function flaggerWaits({ metadata: { generation = 0 }, spec, status }: ToolRoute): boolean {
  return (status?.parents ?? [])
    .filter(({ parentRef }) => spec.parentRefs.some((each) => isDeepStrictEqual(each, parentRef)))
    .flatMap(({ conditions }) => conditions)
    .some(
      (each) =>
        each.type === "Accepted" &&
        (each.status !== "True" || each.observedGeneration < generation),
    );
}

/** Argo changes only the weights of the user's route, whose match the API server has filled in. It reads no status. */
export function argoRoute(service: string, canary: number): ToolRoute {
  return httpRoute(service, { [service]: 100 - canary, [`${service}-canary`]: canary });
}
