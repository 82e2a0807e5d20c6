export { describeOddCharacter } from "./characters.ts";
export { decodeText, type TextProblem, toUtf8 } from "./decode-text.ts";
export { type Address, hostPort } from "./host-port.ts";
export { DEPTH_MESSAGE, YAML_LIMITS } from "./limits.ts";
export {
  type ParsedYaml,
  parseYaml,
  type YamlDocument,
  type YamlProblem,
} from "./parse-yaml.ts";
export { readWithRepair, repairWhitespace } from "./repair-whitespace.ts";
export { scalarText } from "./scalar-text.ts";
export { readYamlValues, type TextKeys, toValue, type YamlValues } from "./yaml-values.ts";
