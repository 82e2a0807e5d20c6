import { stringify } from "yaml";

/** Formats values as YAML documents for kubectl, which reads YAML 1.1, where `yes` is no text. */
export function manifestText(values: readonly unknown[]): string {
  const options = { compat: "yaml-1.1", aliasDuplicateObjects: false, lineWidth: 0 };
  return values.map((value) => stringify(value, options)).join("---\n");
}
