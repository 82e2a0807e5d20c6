/** A DNS peer in the virtual machine. It reads a call from each line, and prints a line with the result. */
import { writeFileSync } from "node:fs";
import { createInterface } from "node:readline";
import * as client from "../../../support/dns/client.ts";
import * as resolver from "../../../support/dns/resolver.ts";

const operations = { ...client, ...resolver };

for await (const line of createInterface(process.stdin)) {
  const [id, name, args]: [number, keyof typeof operations, unknown[]] = JSON.parse(line);
  const result = await Reflect.apply(operations[name], undefined, args).then(
    (value: unknown) => ({ value }),
    (error: unknown) => ({ error: String(error) }),
  );
  writeFileSync(1, `${JSON.stringify({ id, ...result })}\n`);
}
