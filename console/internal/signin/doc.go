// Package signin implements sign-in for the console. Users sign in with their cluster username and
// password, or through an OpenID Connect provider whose tokens the cluster accepts (OAUTHBEARER).
//
//	GET  /api/sign-in            lists the available methods
//	POST /api/sign-in            signs in with a username and password
//	GET  /api/sign-in/provider   redirects to the provider
//	GET  /api/sign-in/back       exchanges the provider's authorization code for tokens
//	POST /api/sign-out           ends the session
//
// A session maps an opaque cookie to the credentials that are presented to the cluster. This
// package makes no authorization decisions. Sessions are held in memory, so a restart ends them.
package signin
