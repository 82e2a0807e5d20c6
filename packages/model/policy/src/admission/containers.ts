import { isServiceKey } from "@ringwall/endpointmeta";
import { isLabelValue } from "@ringwall/labels";
import { NAMESPACE_LABEL } from "../cluster/labels.ts";
import { isContainerLabel } from "../containers/labels.ts";
import type { ContainersSpec } from "../model.ts";
import { isQuarantineLabel } from "../quarantine/labels.ts";
import type { AddFinding } from "./add-finding.ts";
import { checkLabels, checkName, checkSelector, checkServiceKey } from "./grammar.ts";

/** Validates one Containers document. */
export function checkContainers(spec: ContainersSpec, prefix: string, note: AddFinding): void {
  const { name, project, hosts, labels = {}, namespace, outbounds = [] } = spec;
  checkName(name, `${prefix}.name`, note);
  if (!isLabelValue(project)) {
    const message = `project "${project}" is invalid; use the name that \`docker compose ls\` shows, with at most 63 characters and alphanumeric at both ends`;
    note(`${prefix}.project`, "project", message);
  }
  checkSelector(hosts, `${prefix}.hosts`, note);
  checkLabels(labels, `${prefix}.labels`, note);
  for (const key of Object.keys(labels).filter(isReserved)) {
    note(`${prefix}.labels[${key}]`, "label-key", `Ringwall sets label "${key}" itself; remove it`);
  }
  if (namespace !== undefined && !isServiceKey(`${namespace}/service`)) {
    const message = `namespace "${namespace}" is invalid; use 1 to 63 characters of [a-z0-9-], alphanumeric at both ends`;
    note(`${prefix}.namespace`, "namespace", message);
  }
  outbounds.forEach((key, index) => {
    checkServiceKey(key, `${prefix}.outbounds[${index}]`, note);
  });
}

function isReserved(key: string): boolean {
  return isContainerLabel(key) || isQuarantineLabel(key) || key === NAMESPACE_LABEL;
}
