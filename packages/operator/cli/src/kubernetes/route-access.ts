import { CustomObjectsApi, type KubeConfig } from "@kubernetes/client-node";
import {
  GATEWAY_GROUP,
  GATEWAY_VERSIONS,
  pluralOf,
  type RouteAccess,
  type RouteKind,
} from "@ringwall/kubernetes/routes";
import { ignoreNotFound, throwApiError } from "./api-errors.ts";
import { withDeadline } from "./deadline.ts";

/** Reaches a cluster's routes, each kind in the first API version that is served. Its calls throw OperatorError. */
export function routeAccess(config: KubeConfig): RouteAccess {
  const api = config.makeApiClient(CustomObjectsApi);
  const versions = new Map<RouteKind, string>();
  return {
    async list(kind) {
      for (const version of GATEWAY_VERSIONS[kind]) {
        const request = { group: GATEWAY_GROUP, version, plural: pluralOf(kind) };
        const list = await api
          .listClusterCustomObject(request, withDeadline())
          .catch(ignoreNotFound);
        versions.set(kind, version);
        if (list !== undefined) return list.items;
      }
      return [];
    },
    writeStatus({ kind, namespace, name }, body) {
      const resource = {
        group: GATEWAY_GROUP,
        version: versions.get(kind) ?? "",
        plural: pluralOf(kind),
      };
      return api
        .replaceNamespacedCustomObjectStatus({ ...resource, namespace, name, body }, withDeadline())
        .catch(throwApiError);
    },
  };
}
