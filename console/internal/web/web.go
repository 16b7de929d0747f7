// Package web embeds the console's pages: HTML, a style sheet and ES modules that browsers run
// without a build step.
//
// Records, names and errors are always displayed as text. The modules create elements through
// dom.js, which never parses text as HTML, and the content security policy allows only the
// console's own scripts.
//
// The modules are typed with JSDoc. Run tools/js/lint to check them. The directory third-party holds
// the libraries that tools/js/bundle rebuilds.
package web

import (
	"bytes"
	"embed"
	"io/fs"
	"net/http"
	"path"
	"strings"

	"github.com/klauspost/compress/gzhttp"

	"github.com/moldau/moldau/console/internal/public"
)

//go:embed static
var files embed.FS

// policy is the Content-Security-Policy of the pages.
const policy = "default-src 'self'; base-uri 'none'; form-action 'self'; frame-ancestors 'none'; object-src 'none'"

// Handler serves the static files. Every other path serves index.html, whose modules render the
// page for that path. url is the address at which browsers reach the console. If it is empty, each
// request determines it.
func Handler(url string) http.Handler {
	static, err := fs.Sub(files, "static")
	if err != nil {
		panic(err) // the directory is embedded in the binary
	}
	index, err := fs.ReadFile(static, "index.html")
	if err != nil {
		panic(err) // the file is embedded in the binary
	}
	server := gzhttp.GzipHandler(http.FileServerFS(static))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet && r.Method != http.MethodHead {
			http.Error(w, "method not allowed", http.StatusMethodNotAllowed)
			return
		}
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "same-origin")
		h.Set("Cache-Control", "no-cache")
		if _, err := fs.Stat(static, strings.TrimPrefix(path.Clean(r.URL.EscapedPath()), "/")); err == nil {
			server.ServeHTTP(w, r)
			return
		}
		h.Set("Content-Type", "text/html; charset=utf-8")
		h.Add("Vary", "X-Forwarded-Prefix")
		_, _ = w.Write(bytes.ReplaceAll(index, []byte(`="./`), []byte(`="`+root(url, r)))) // fails only if the client has disconnected
	})
}

// root returns the reference from a page to the directory of the static files. If no path prefix is
// known, the reference is relative, which also works behind a proxy that strips a prefix.
func root(url string, r *http.Request) string {
	if prefix := public.URL(url, r).EscapedPath(); prefix != "" {
		return prefix + "/"
	}
	return "./" + strings.Repeat("../", max(strings.Count(r.URL.EscapedPath(), "/")-1, 0))
}
