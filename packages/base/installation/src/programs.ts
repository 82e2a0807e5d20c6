/** Entry point of each program, relative to the checkout. A release has each as the file `NAME.mjs`. */
export const ENTRY_POINTS = {
  ringwall: "packages/operator/cli/src/main.ts",
  agent: "services/agent/src/main.ts",
  "container-follower": "packages/host/container-follower/src/main.ts",
  "control-plane": "services/control-plane/src/main.ts",
  registrar: "services/registrar/src/main.ts",
  renderer: "services/renderer/src/main.ts",
  "version-keeper": "services/version-keeper/src/main.ts",
  "agent-gateway": "services/agent-gateway/src/main.ts",
  "flow-keeper": "services/flow-keeper/src/main.ts",
  // `ringwall demo --kernel` runs these two inside its network namespaces.
  "lab-peer": "packages/operator/devenv/src/netns/peer-main.ts",
  "lab-relay": "packages/operator/devenv/src/netns/relay-main.ts",
} as const;

/** Name of a program. */
export type ProgramName = keyof typeof ENTRY_POINTS;

/** Node options of the `control-plane` program. A smaller V8 young generation saves it 50 MB. */
export const ALL_IN_ONE_NODE_OPTIONS = ["--max-semi-space-size=4"] as const;
