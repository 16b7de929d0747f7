// Package oauthtoken requests tokens from OAuth 2.0 token endpoints, and caches bearer tokens from
// any source. Package internal/secure/oauth validates tokens.
package oauthtoken
