export {
  canonicalAddress,
  type InterfaceAddresses,
  isReadableAddress,
  usableAddresses,
  workloadAddresses,
} from "./addresses.ts";
export {
  type Annotations,
  DEFAULT_PORT,
  DEFAULT_WEIGHT,
  METADATA_PREFIX,
  metadata,
  PORT_ANNOTATION,
  PORTS_ANNOTATION,
  PROTOCOL_ANNOTATION,
  port,
  ports,
  protocol,
  WEIGHT_ANNOTATION,
  weight,
} from "./annotations.ts";
export {
  CHECK_EXPECT_ANNOTATION,
  CHECK_FAILURES_ANNOTATION,
  CHECK_INTERVAL_ANNOTATION,
  CHECK_SEND_ANNOTATION,
  CHECK_SUCCESSES_ANNOTATION,
  CHECK_TIMEOUT_ANNOTATION,
  type CheckTiming,
  checkTiming,
  DEFAULT_CHECK_TIMING,
  isCheckOption,
} from "./check-options.ts";
export { EndpointError, type EndpointErrorCode } from "./errors.ts";
export {
  CHECK_ANNOTATION,
  type HealthCheck,
  healthCheck,
  MAX_CHECKED_ADDRESSES,
  MAX_CHECKED_SERVICES,
} from "./health-check.ts";
export { electPortClass, isKnownClass, KNOWN_CLASSES, portClassName } from "./port-class.ts";
export { PORT_SUFFIXES, portProtocols, protocolsServed } from "./port-protocols.ts";
export { DEFAULT_RESERVED_PORTS, reservedPorts } from "./reserved-ports.ts";
export {
  checkRow,
  type RowFields,
  type RowPorts,
  type RowProblemCode,
  readRow,
  rowProblem,
} from "./row.ts";
export { checkServiceKey, isServiceKey, parseServiceKey, type ServiceKey } from "./service-key.ts";
export {
  SERVICE_PORTS_ANNOTATION,
  type ServicePortMapping,
  servicePorts,
} from "./service-ports.ts";
export { type Problem, type ProblemCode, type StrictOptions, strictCheck } from "./strict-check.ts";
