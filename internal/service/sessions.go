package service

import "net/http"

// Visitors is the interface of a session store. It identifies browsers that have signed in on the
// service's own pages and do not send an Authorization header.
type Visitors interface {
	// Open reports whether a request may be served without authentication.
	Open(r *http.Request) bool
	// Authorization returns the Authorization header value and the display name of a request's
	// session. Both are empty if the request has no session.
	Authorization(r *http.Request) (header, name string)
	// Rejected reports that the credentials in an Authorization header value are no longer valid.
	Rejected(header string)
}

// Welcome enables browser sessions through v. Call it before Serve. It has no effect if
// authentication.method is NONE.
func (h *Host) Welcome(v Visitors) { h.httpServer.callers.sessions = v }

// session adds the session's Authorization header to a request that has none.
func (c *callers) session(r *http.Request) (out *http.Request, name string) {
	if c.sessions == nil || r.Header.Get("Authorization") != "" {
		return r, ""
	}
	header, name := c.sessions.Authorization(r)
	if header == "" {
		return r, ""
	}
	out = r.Clone(r.Context())
	out.Header.Set("Authorization", header)
	return out, name
}
