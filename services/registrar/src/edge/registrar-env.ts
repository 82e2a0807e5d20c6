import { readFileSync } from "node:fs";
import { messageOf } from "@ringwall/basics";
import { BusError, journalFolder, type ServiceEnv } from "@ringwall/bus";
import { readSigners } from "@ringwall/keys";
import type { RegistrarEnv, RegistrarFlags, Scope } from "../options.ts";
import { Scopes } from "../reports/scopes.ts";

/** A Kubernetes qualified name: an optional DNS subdomain and a slash, then up to 63 characters. */
const TAINT_KEY =
  /^([a-z0-9]([a-z0-9.-]{0,251}[a-z0-9])?\/)?[A-Za-z0-9]([\w.-]{0,61}[A-Za-z0-9])?$/;

/**
 * Builds the registrar's environment from flags and files. Throws BusError `invalid-option` for
 * inconsistent flags or an unreadable scopes file, and KeysError if the host signing keys are
 * missing.
 */
export function registrarEnv(env: ServiceEnv<RegistrarFlags>): RegistrarEnv {
  const {
    scopes,
    revocationsDir: _,
    startupTaint,
    gatewayRoutes,
    httpRoutesByConnection,
    ...given
  } = env.options;
  const { staleAfterMs, expireAfterMs, kubernetes } = given;
  if (startupTaint && !TAINT_KEY.test(startupTaint)) {
    throw invalid(
      `--startup-taint is "${startupTaint}"; give only the taint's key, such as ringwall.io/agent-not-ready`,
    );
  }
  if (startupTaint && kubernetes !== "on") throw invalid("--startup-taint needs --kubernetes on");
  if (gatewayRoutes === "on" && kubernetes !== "on")
    throw invalid("--gateway-routes on needs --kubernetes on");
  if (httpRoutesByConnection === "on" && kubernetes !== "on")
    throw invalid("--http-routes-by-connection on needs --kubernetes on");
  if (expireAfterMs <= staleAfterMs) {
    throw invalid(
      `--expire-after-ms is ${expireAfterMs}; it must be above --stale-after-ms, which is ${staleAfterMs}`,
    );
  }
  const read = scopes === "" ? {} : { scopes: readScopes(scopes) };
  const signers = env.keys === undefined ? {} : { signers: readSigners(env.keys) };
  const journals = journalFolder(env);
  return { ...env, options: { ...given, ...read }, ...signers, journals, publishesFreeze: true };
}

function readScopes(file: string): Record<string, Scope> {
  const value = parseFile(file);
  if (!isObject(value)) throw invalid(`${file}: scopes must be an object by namespace`);
  const scopes = Object.fromEntries(
    Object.entries(value).map(([name, scope]) => [
      name,
      readScope(`${file}: scope ${name}`, scope),
    ]),
  );
  try {
    new Scopes(scopes);
  } catch (error) {
    throw invalid(`${file}: ${messageOf(error)}`);
  }
  return scopes;
}

function parseFile(file: string): unknown {
  try {
    return JSON.parse(readFileSync(file, "utf8"));
  } catch (error) {
    throw invalid(`--scopes ${file} can't be read: ${messageOf(error)}`);
  }
}

function readScope(place: string, value: unknown): Scope {
  if (!isObject(value)) throw invalid(`${place} must be an object`);
  const scope: { services?: string[]; subnets?: string[] } = {};
  for (const [key, texts] of Object.entries(value)) {
    if (key !== "services" && key !== "subnets") {
      throw invalid(`${place}: "${key}" is unknown; allowed: services, subnets`);
    }
    if (!Array.isArray(texts) || !texts.every((each) => typeof each === "string")) {
      throw invalid(`${place}: ${key} must be a list of strings`);
    }
    scope[key] = texts;
  }
  return scope;
}

function invalid(message: string): BusError {
  return new BusError("invalid-option", message);
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}
