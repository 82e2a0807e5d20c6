import { serviceOf, validateRoute, WILDCARD } from "@ringwall/routes";
import { essentialServiceMessage, WELL_KNOWN_SERVICES } from "../cluster/services.ts";
import type { TrafficRouteSpec } from "../model.ts";
import type { AddFinding } from "./add-finding.ts";
import { checkName, checkServiceKey } from "./grammar.ts";

export function checkRoute(route: TrafficRouteSpec, prefix: string, note: AddFinding): void {
  checkName(route.name, `${prefix}.name`, note);
  if (route.namespace) checkName(route.namespace, `${prefix}.namespace`, note);
  for (const { path, code, message } of validateRoute(route, { allowsLabelSources: true })) {
    note(path === "" ? prefix : `${prefix}.${path}`, code, message);
  }
  if (route.singleEndpoint) {
    const fault = (message: string) => note(`${prefix}.singleEndpoint`, "single-endpoint", message);
    if (!route.refuseFailing || !route.resetConnections)
      fault("also set refuseFailing and resetConnections, or calls could reach two endpoints");
    if (route.clusterIP) fault("remove clusterIP, because kube-proxy would split the calls");
  }
  if (route.clusterIP !== true) return;
  route.destinations.forEach((tags, at) => {
    const [name, path] = [serviceOf(tags), `${prefix}.destinations[${at}]`];
    if (!name) return;
    const essential = WELL_KNOWN_SERVICES.get(name);
    if (essential !== undefined) note(path, "cluster-ip", essentialServiceMessage(name, essential));
    else if (name === WILDCARD)
      note(path, "cluster-ip", 'with clusterIP, name each Service instead of "*"');
    else checkServiceKey(name, path, note);
  });
}
