import { runServices, type ServiceMain, type ServiceReducer, servicePart } from "../index.ts";

/** Creates a reducer that echoes requests on one subject, and throws on the payload "throw". */
function answering(subject: string): ServiceReducer {
  return {
    step(message) {
      if (message.kind === "start") {
        return [
          { kind: "listen", listener: "echo", subject, queue: "echo" },
          { kind: "ready", ready: true },
        ];
      }
      if (message.kind !== "delivery" || message.replyTo === undefined) return [];
      if (new TextDecoder().decode(message.payload) === "throw") {
        throw new Error("broken", { cause: new RangeError("too deep") });
      }
      return [{ kind: "reply", to: message.replyTo, payload: message.payload }];
    },
  };
}

const service = (name: string, subject: string): ServiceMain<object> => ({
  service: name,
  description: "Answers what it is asked",
  own: {},
  createsStreams: name === "version-keeper",
  create: () => answering(subject),
});

await runServices("both", [
  servicePart(service("version-keeper", "rw.api.config.say")),
  servicePart(service("registrar", "rw.api.workload.say")),
]);
