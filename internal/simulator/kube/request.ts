/** An authenticated user. */
export interface ApiUser {
  readonly name: string;
  readonly groups: readonly string[];
}

/** One request as an API server sees it, its user authenticated already. */
export interface ApiRequest {
  readonly method: string;
  readonly path: string;
  readonly query: Readonly<Record<string, unknown>>;
  readonly body: unknown;
  /** The media type of the body, which selects the kind of patch. Defaults to a merge patch. */
  readonly contentType?: string | undefined;
  /** The user who sent the request. Defaults to an administrator. */
  readonly user?: ApiUser | undefined;
  /** Adds a Warning header to the reply. */
  readonly warn?: (text: string) => void;
}

/** An API server's reply. The body is JSON, or text for health checks. */
export interface ApiReply {
  readonly status: number;
  readonly body: unknown;
}

/** The `details` of a Status, which identify the affected object. */
export interface StatusDetails {
  readonly name?: string;
  readonly group?: string;
  /** The resource, in the plural. */
  readonly kind?: string;
  readonly causes?: readonly object[];
}

/** Builds an error reply with a Kubernetes Status body. */
export function failure(status: number, reason: string, message: string, details?: StatusDetails): ApiReply {
  return {
    status,
    body: {
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message,
      reason,
      ...(details === undefined ? {} : { details }),
      code: status,
    },
  };
}

/** The 404 for a path that is not served. Its details are empty, because the path names no object. */
export function notServed(): ApiReply {
  return failure(404, 'NotFound', 'the server could not find the requested resource', {});
}
