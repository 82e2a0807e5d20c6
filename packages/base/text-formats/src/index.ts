export { describeOddCharacter, findStraySpace, nameOddCharacters } from "./characters.ts";
export { type Decoded, decodeText, toUtf8 } from "./decode-text.ts";
export { type Address, hostPort } from "./host-port.ts";
export { DEPTH_MESSAGE, YAML_LIMITS } from "./limits.ts";
export { manifestText } from "./manifest-text.ts";
export { repairWhitespace } from "./old-whitespace.ts";
export {
  type ParsedYaml,
  parseYaml,
  type YamlDocument,
  type YamlProblem,
} from "./parse-yaml.ts";
export { scalarText } from "./scalar-text.ts";
export {
  type FieldProblem,
  type FieldType,
  isMapping,
  type Mapping,
  StrictFields,
  unknownKeyMessage,
  unknownKeys,
} from "./strict-fields.ts";
export { readYamlValues, type TextKeys, toValue, type YamlValues } from "./yaml-values.ts";
