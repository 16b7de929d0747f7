// Package hosted is the client side that the connectors for hosted services share: authenticated
// HTTP requests, OAuth 2.0 and JWT tokens, retries, and gRPC over the HTTP/2 client of net/http.
//
// Errors that a later attempt may not have are marked with sdk.Retriable. This package never
// follows a redirect, because a redirect could disclose a token or turn a write into a read.
package hosted
