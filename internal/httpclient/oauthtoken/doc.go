// Package oauthtoken requests tokens from OAuth 2.0 token endpoints, and caches bearer tokens from
// any source. Package secure/oauth validates tokens.
package oauthtoken
