/** Limits of one YAML document. */
export const YAML_LIMITS = {
  /** Nesting of maps and lists. */
  depth: 128,
  /** Characters that aliases may add to a document. */
  aliasCharacters: 1024 * 1024,
  /** Characters that aliases may add for each of its own, so that many small files stay cheap. */
  aliasFactor: 25,
} as const;

/** The message for YAML that is nested too deeply. */
export const DEPTH_MESSAGE = `maps and lists are nested deeper than ${YAML_LIMITS.depth} levels`;
