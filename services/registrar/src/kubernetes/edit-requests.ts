import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { type Bus, respondToInbox } from "@ringwall/bus";
import type { PolicyEdit, TranslatedEdit } from "@ringwall/kubernetes/edits";
import { TranslateEditRequestSchema, TranslateEditResponseSchema } from "@ringwall/wire";
import { PAGE_BYTES } from "../reads/page.ts";

/** Translates an edit against the cluster's current state, and stores nothing. */
export type EditTranslator = (edit: PolicyEdit) => TranslatedEdit;

/**
 * Serves `workload.translate` until the returned function is called. Only the instance that syncs
 * the cluster can answer, because REGISTRY has neither the policies' specs nor the namespaces.
 */
export function answerEditRequests(bus: Bus, translate: EditTranslator): () => void {
  const subscription = bus.nc.subscribe(bus.names.api("workload.translate"), {
    queue: "registrar",
    callback: (error, message) => {
      if (error === null) respondToInbox(message, answer(message.data, translate));
    },
  });
  return () => subscription.unsubscribe();
}

function answer(request: Uint8Array, translate: EditTranslator): Uint8Array {
  try {
    const { applied, deleted } = fromBinary(TranslateEditRequestSchema, request);
    const response = encode(translate({ applied: parseAll(applied), deleted: parseAll(deleted) }));
    if (response.length <= PAGE_BYTES) return response;
    const message = `the edit changes ${response.length} bytes of rulesets, but the limit of a preview is ${PAGE_BYTES}; preview fewer policies at once`;
    return encode({ error: { code: "too_large", message } });
  } catch (error) {
    // A malformed request must not stop the registrar.
    const message = `the edit cannot be read: ${String(error).slice(0, 200)}`;
    return encode({ error: { code: "invalid", message } });
  }
}

function parseAll(texts: readonly string[]): unknown[] {
  return texts.map((text): unknown => JSON.parse(text));
}

function encode(response: TranslatedEdit): Uint8Array {
  return toBinary(TranslateEditResponseSchema, create(TranslateEditResponseSchema, response));
}
