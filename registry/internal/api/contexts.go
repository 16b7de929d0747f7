package api

import (
	"net/url"
	"slices"
	"strings"

	"github.com/moldau/moldau/registry/internal/store"
)

// contextPrefix returns the subject prefix for a context given as lab, .lab or :.lab:. The prefix
// of the default context is empty.
func contextPrefix(name string) string {
	name = "." + strings.TrimPrefix(strings.Trim(name, ":"), ".")
	if name == store.DefaultContext {
		return ""
	}
	return ":" + name + ":"
}

// withinContext rewrites a URL whose path starts with a context. Clients send such URLs if their
// registry URL ends with a context. For example, /contexts/.lab/subjects/users becomes
// /subjects/:.lab:users.
func withinContext(u *url.URL) {
	rest, ok := strings.CutPrefix(u.EscapedPath(), "/contexts/")
	escaped, path, deeper := strings.Cut(rest, "/")
	context, err := url.PathUnescape(escaped)
	if !ok || !deeper || err != nil {
		return
	}
	prefix := contextPrefix(context)
	qualified := func(name string) string {
		if plain, err := url.PathUnescape(name); err == nil && (strings.HasPrefix(plain, ":.") || strings.HasPrefix(plain, store.AllContexts)) {
			return name
		}
		return prefix + name
	}
	parts := strings.Split(path, "/")
	settings := parts[0] == "config" || parts[0] == "mode"
	switch i := slices.Index(parts, "subjects"); {
	case settings && len(parts) == 1 && prefix != "":
		parts = append(parts, prefix)
	case settings && len(parts) > 1:
		parts[1] = qualified(parts[1])
	case !settings && i >= 0 && i+1 < len(parts):
		parts[i+1] = qualified(parts[i+1])
	}
	if query := u.Query(); parts[0] == "schemas" && len(parts) > 1 && parts[1] == "ids" {
		query.Set("subject", qualified(query.Get("subject")))
		u.RawQuery = query.Encode()
	} else if len(parts) == 1 && (parts[0] == "schemas" || parts[0] == "subjects") {
		prefixes := query["subjectPrefix"]
		if len(prefixes) == 0 {
			prefixes = []string{""}
		}
		for i := range prefixes {
			prefixes[i] = qualified(prefixes[i])
		}
		query["subjectPrefix"] = prefixes
		u.RawQuery = query.Encode()
	}
	raw := "/" + strings.Join(parts, "/")
	if plain, err := url.PathUnescape(raw); err == nil {
		u.Path, u.RawPath = plain, raw
	}
}
