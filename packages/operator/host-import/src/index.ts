export { type AnsibleChoices, readAnsibleHosts } from "./ansible.ts";
export { convertLabels } from "./convert-labels.ts";
export { type CsvColumns, labelKeyOf, readCsvHosts } from "./csv.ts";
export {
  errorAt,
  type Host,
  type HostEntries,
  type LabelSources,
  validateHosts,
  warningAt,
} from "./hosts.ts";
export { toLabelKey } from "./label-text.ts";
