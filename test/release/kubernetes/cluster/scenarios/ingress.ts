import type { PolicySpec } from "../harness/kubectl.ts";
import { allExcept, app, blocks, inX, inY, type Scenario, team, where } from "./scenario.ts";

function intoDb(...ingress: object[]): PolicySpec {
  return { podSelector: app("db"), ingress };
}

/** Scenarios with ingress policies only. */
export const INGRESS: readonly Scenario[] = [
  {
    title: "no policy allows everything",
    policies: () => ({}),
    allows: () => true,
  },
  {
    title: "an empty pod selector isolates the whole namespace",
    policies: () => ({ x: [{ podSelector: {} }] }),
    allows: ({ to }) => !inX(to),
  },
  {
    title: "a policy isolates only the pods that it selects",
    policies: () => ({ x: [intoDb()] }),
    allows: ({ to }) => to !== "x/db",
  },
  {
    title: "a policy that selects no pod changes nothing",
    policies: () => ({ x: [{ podSelector: app("absent"), ingress: [] }] }),
    allows: () => true,
  },
  {
    title: "an empty rule allows every source and port",
    policies: () => ({ x: [{ podSelector: {} }, intoDb({})] }),
    allows: ({ to }) => !inX(to) || to === "x/db",
  },
  {
    title: "an empty list of sources allows every source",
    policies: () => ({ x: [intoDb({ from: [], ports: [{ port: 8081 }] })] }),
    allows: ({ to, port }) => to !== "x/db" || port === "8081/tcp",
  },
  {
    title: "a pod selector matches only in the policy's namespace",
    policies: () => ({ x: [intoDb({ from: [{ podSelector: app("web") }] })] }),
    allows: ({ from, to }) => to !== "x/db" || from === "x/web",
  },
  {
    title: "an empty pod selector as source matches the policy's namespace",
    policies: () => ({ x: [intoDb({ from: [{ podSelector: {} }] })] }),
    allows: ({ from, to }) => to !== "x/db" || inX(from),
  },
  {
    title: "a source that matches no pod allows nothing",
    policies: () => ({ x: [intoDb({ from: [{ podSelector: app("absent") }] })] }),
    allows: ({ to }) => to !== "x/db",
  },
  {
    title: "a namespace selector matches all pods of its namespaces",
    policies: () => ({ x: [intoDb({ from: [{ namespaceSelector: team("blue") }] })] }),
    allows: ({ from, to }) => to !== "x/db" || inY(from),
  },
  {
    title: "an empty namespace selector matches every namespace",
    policies: () => ({
      x: [intoDb({ from: [{ namespaceSelector: {}, podSelector: app("web") }] })],
    }),
    allows: ({ from, to }) => to !== "x/db" || from.endsWith("/web"),
  },
  {
    title: "a namespace can be selected by its name",
    policies: ({ y }) => ({
      x: [intoDb({ from: [{ namespaceSelector: where("kubernetes.io/metadata.name", "In", y) }] })],
    }),
    allows: ({ from, to }) => to !== "x/db" || inY(from),
  },
  {
    title: "a namespace selector that matches nothing allows nothing",
    policies: () => ({ x: [intoDb({ from: [{ namespaceSelector: team("absent") }] })] }),
    allows: ({ to }) => to !== "x/db",
  },
  {
    title: "NotIn excludes namespaces",
    policies: () => ({
      x: [intoDb({ from: [{ namespaceSelector: where("team", "NotIn", "blue") }] })],
    }),
    allows: ({ from, to }) => to !== "x/db" || inX(from),
  },
  {
    title: "both selectors of one source must match",
    policies: () => ({
      x: [intoDb({ from: [{ namespaceSelector: team("blue"), podSelector: app("web") }] })],
    }),
    allows: ({ from, to }) => to !== "x/db" || from === "y/web",
  },
  {
    title: "either of two sources may match",
    policies: () => ({
      x: [intoDb({ from: [{ namespaceSelector: team("blue") }, { podSelector: app("web") }] })],
    }),
    allows: ({ from, to }) => to !== "x/db" || from !== "x/api",
  },
  {
    title: "In matches any of its values",
    policies: () => ({ x: [{ podSelector: where("app", "In", "web", "api") }] }),
    allows: ({ to }) => to !== "x/web" && to !== "x/api",
  },
  {
    title: "NotIn matches a pod without the label",
    policies: () => ({
      x: [
        intoDb({ from: [{ namespaceSelector: {}, podSelector: where("tier", "NotIn", "front") }] }),
      ],
    }),
    allows: ({ from, to }) => to !== "x/db" || from === "x/api" || from === "y/db",
  },
  {
    title: "Exists matches any value",
    policies: () => ({ y: [{ podSelector: where("tier", "Exists") }] }),
    allows: ({ to }) => to !== "y/web",
  },
  {
    title: "DoesNotExist matches only pods without the label",
    policies: () => ({
      x: [
        intoDb({ from: [{ namespaceSelector: {}, podSelector: where("tier", "DoesNotExist") }] }),
      ],
    }),
    allows: ({ from, to }) => to !== "x/db" || from === "y/db",
  },
  {
    title: "a label with an empty value can be selected",
    policies: () => ({ x: [intoDb({ from: [{ podSelector: { matchLabels: { canary: "" } } }] })] }),
    allows: ({ from, to }) => to !== "x/db" || from === "x/api",
  },
  {
    title: "labels and expressions of one selector must all match",
    policies: () => ({
      x: [{ podSelector: { matchLabels: { tier: "back" }, ...where("app", "NotIn", "db") } }],
    }),
    allows: ({ to }) => to !== "x/api",
  },
  {
    title: "a port without a protocol is TCP",
    policies: () => ({ x: [intoDb({ ports: [{ port: 8080 }] })] }),
    allows: ({ to, port }) => to !== "x/db" || port === "8080/tcp",
  },
  {
    title: "a UDP port does not open TCP",
    policies: () => ({ x: [intoDb({ ports: [{ protocol: "UDP", port: 8080 }] })] }),
    allows: ({ to, port }) => to !== "x/db" || port === "8080/udp",
  },
  {
    title: "an SCTP port opens neither TCP nor UDP",
    policies: () => ({ x: [intoDb({ ports: [{ protocol: "SCTP", port: 8080 }] })] }),
    allows: ({ to }) => to !== "x/db",
  },
  {
    title: "a protocol without a port allows all of its ports",
    policies: () => ({ x: [intoDb({ ports: [{ protocol: "TCP" }] })] }),
    allows: ({ to, port }) => to !== "x/db" || port !== "8080/udp",
  },
  {
    title: "a port range includes its end",
    policies: () => ({ x: [intoDb({ ports: [{ port: 8000, endPort: 8080 }] })] }),
    allows: ({ to, port }) => to !== "x/db" || port === "8080/tcp",
  },
  {
    title: "a Service's own port number opens nothing",
    policies: () => ({ x: [intoDb({ ports: [{ port: 80 }, { port: 81 }] })] }),
    allows: ({ to }) => to !== "x/db",
  },
  {
    title: "a named port has each pod's own number",
    policies: () => ({ x: [{ podSelector: {}, ingress: [{ ports: [{ port: "http" }] }] }] }),
    allows: ({ to, port }) => !inX(to) || port === (to === "x/api" ? "8081/tcp" : "8080/tcp"),
  },
  {
    title: "a named port needs the right protocol",
    policies: () => ({
      x: [intoDb({ ports: [{ port: "http", protocol: "UDP" }, { port: "stats" }] })],
    }),
    allows: ({ to }) => to !== "x/db",
  },
  {
    title: "each rule has its own sources and ports",
    policies: () => ({
      x: [
        intoDb(
          { from: [{ podSelector: app("web") }], ports: [{ port: 8080 }] },
          { from: [{ podSelector: app("api") }], ports: [{ port: "stats", protocol: "UDP" }] },
        ),
      ],
    }),
    allows: ({ from, to, port }) =>
      to !== "x/db" ||
      (from === "x/web" && port === "8080/tcp") ||
      (from === "x/api" && port === "8080/udp"),
  },
  {
    title: "an ipBlock matches a source address",
    policies: ({ cidrs }) => ({ x: [intoDb({ from: blocks(...cidrs("y/web")) })] }),
    allows: ({ from, to }) => to !== "x/db" || from === "y/web",
  },
  {
    title: "an IPv4 block does not open IPv6",
    policies: () => ({ x: [intoDb({ from: blocks("0.0.0.0/0") })] }),
    allows: ({ to, family }) => to !== "x/db" || family === 4,
  },
  {
    title: "except removes addresses from an ipBlock",
    policies: ({ cidrs }) => ({ x: [intoDb({ from: allExcept(cidrs("x/api")) })] }),
    allows: ({ from, to }) => to !== "x/db" || from !== "x/api",
  },
];
