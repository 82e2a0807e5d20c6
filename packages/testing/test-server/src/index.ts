export { natsServerBinary } from "./binary.ts";
export { ClusterServer } from "./cluster-server.ts";
export { eventually } from "./eventually.ts";
export { freePort } from "./free-port.ts";
export { type NatsOptions, type NatsServer, startNats } from "./start-nats.ts";
export { AGENT_KEY, accessTo, createTestPerson, testKeys } from "./test-keys.ts";
