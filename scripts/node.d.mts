/** The pinned release that runs the sources and that the host packages contain. */
export const NODE_VERSION: string;
