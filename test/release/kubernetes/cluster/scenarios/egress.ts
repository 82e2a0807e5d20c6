import type { V1NetworkPolicyEgressRule } from "@kubernetes/client-node";
import type { PolicySpec } from "../harness/kubectl.ts";
import { allExcept, app, blocks, inX, inY, type Scenario, team, where } from "./scenario.ts";

function outOfWeb(...egress: V1NetworkPolicyEgressRule[]): PolicySpec {
  return { podSelector: app("web"), policyTypes: ["Egress"], egress };
}

/** Scenarios with egress policies, alone or together with ingress policies. */
export const EGRESS: readonly Scenario[] = [
  {
    title: "an egress policy without rules denies all that a namespace sends",
    policies: () => ({ x: [{ podSelector: {}, policyTypes: ["Egress"] }] }),
    allows: ({ from }) => !inX(from),
  },
  {
    title: "an empty egress rule allows everything",
    policies: () => ({ x: [{ podSelector: {}, policyTypes: ["Egress"] }, outOfWeb({})] }),
    allows: ({ from }) => !inX(from) || from === "x/web",
  },
  {
    title: "an egress pod selector matches only in the policy's namespace",
    policies: () => ({ x: [outOfWeb({ to: [{ podSelector: app("db") }] })] }),
    allows: ({ from, to }) => from !== "x/web" || to === "x/db",
  },
  {
    title: "an egress namespace selector matches all pods of its namespaces",
    policies: () => ({ x: [outOfWeb({ to: [{ namespaceSelector: team("blue") }] })] }),
    allows: ({ from, to }) => from !== "x/web" || inY(to),
  },
  {
    title: "both selectors of one destination must match",
    policies: () => ({
      x: [outOfWeb({ to: [{ namespaceSelector: team("blue"), podSelector: app("web") }] })],
    }),
    allows: ({ from, to }) => from !== "x/web" || to === "y/web",
  },
  {
    title: "an egress port is the pod's port, also through a Service",
    policies: () => ({ x: [outOfWeb({ ports: [{ port: 8081 }, { port: 80 }] })] }),
    allows: ({ from, port }) => from !== "x/web" || port === "8081/tcp",
  },
  {
    title: "an egress rule can allow only UDP",
    policies: () => ({ x: [outOfWeb({ ports: [{ protocol: "UDP" }] })] }),
    allows: ({ from, port }) => from !== "x/web" || port === "8080/udp",
  },
  {
    title: "an egress port range includes its start",
    policies: () => ({
      x: [outOfWeb({ to: [{ podSelector: {} }], ports: [{ port: 8081, endPort: 9000 }] })],
    }),
    allows: ({ from, to, port }) => from !== "x/web" || (inX(to) && port === "8081/tcp"),
  },
  {
    title: "a named egress port has the destination's number",
    policies: () => ({ x: [outOfWeb({ ports: [{ port: "http" }] })] }),
    allows: ({ from, to, port }) =>
      from !== "x/web" || port === (to === "x/api" || to === "y/db" ? "8081/tcp" : "8080/tcp"),
  },
  {
    title: "an egress ipBlock matches the pod behind a Service",
    policies: ({ cidrs }) => ({ x: [outOfWeb({ to: blocks(...cidrs("x/api")) })] }),
    allows: ({ from, to }) => from !== "x/web" || to === "x/api",
  },
  {
    title: "an IPv6 block does not open IPv4",
    policies: () => ({ x: [outOfWeb({ to: blocks("::/0") })] }),
    allows: ({ from, family }) => from !== "x/web" || family === 6,
  },
  {
    title: "except removes destinations from an ipBlock",
    policies: ({ cidrs }) => ({ x: [outOfWeb({ to: allExcept(cidrs("y/db")) })] }),
    allows: ({ from, to }) => from !== "x/web" || to !== "y/db",
  },
  {
    title: "egress rules without policyTypes isolate both directions",
    policies: () => ({
      x: [{ podSelector: app("web"), egress: [{ to: [{ podSelector: app("api") }] }] }],
    }),
    allows: ({ from, to }) => to !== "x/web" && (from !== "x/web" || to === "x/api"),
  },
  {
    title: "rules of a direction that policyTypes omits are ignored",
    policies: () => ({
      x: [
        {
          podSelector: app("web"),
          policyTypes: ["Ingress"],
          ingress: [{}],
          egress: [{ ports: [{ port: 1 }] }],
        },
      ],
    }),
    allows: () => true,
  },
  {
    title: "both ends must allow a connection",
    policies: () => ({
      x: [
        outOfWeb({ ports: [{ port: 8080 }, { port: 8081 }] }),
        {
          podSelector: where("tier", "In", "back"),
          ingress: [{ ports: [{ port: 8081 }, { protocol: "UDP" }] }],
        },
      ],
    }),
    allows: ({ from, to, port }) =>
      (from !== "x/web" || port !== "8080/udp") &&
      ((to !== "x/api" && to !== "x/db") || port !== "8080/tcp"),
  },
  {
    title: "replies pass between pods that deny everything else",
    policies: () => ({
      x: [
        { podSelector: {}, policyTypes: ["Ingress", "Egress"] },
        outOfWeb({ to: [{ podSelector: app("api") }] }),
        { podSelector: app("api"), ingress: [{ from: [{ podSelector: app("web") }] }] },
      ],
    }),
    allows: ({ from, to }) => (inY(from) && inY(to)) || (from === "x/web" && to === "x/api"),
  },
  {
    title: "one policy allows what another's except leaves out",
    policies: ({ cidrs }) => ({
      x: [
        outOfWeb({ to: allExcept([...cidrs("x/api"), ...cidrs("x/db")]) }),
        outOfWeb({ to: [{ podSelector: app("api") }] }),
      ],
    }),
    allows: ({ from, to }) => from !== "x/web" || to !== "x/db",
  },
  {
    title: "each namespace's policies apply to its own pods",
    policies: () => ({
      x: [{ podSelector: app("db") }],
      y: [{ podSelector: app("web"), policyTypes: ["Egress"] }],
    }),
    allows: ({ from, to }) => to !== "x/db" && from !== "y/web",
  },
];
