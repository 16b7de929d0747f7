// Package scrapetoken checks the bearer tokens of moldau.http.metrics.token.file.
//
// A token permits only the reading of metrics. The check needs no cluster, so that monitoring also works
// during an outage.
package scrapetoken

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"net/http"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

const (
	// Property names the file in the configuration of nodes and services.
	Property = "moldau.http.metrics.token.file"
	// lengthMin makes guessing impractical, because failed attempts are not delayed.
	lengthMin = 16
)

// File is a file with one token per line. Several tokens allow a rotation without failed scrapes. The file
// is read for each request. A File without a path accepts no token.
type File struct {
	Path string
	Read func(path string) ([]byte, error)
}

// Check returns an error if the file is configured but unusable.
func (f File) Check() error {
	_, err := f.tokens()
	return err
}

// Accepts reports whether a request has one of the tokens. An unusable file accepts none.
func (f File) Accepts(r *http.Request) bool {
	scheme, given, _ := strings.Cut(r.Header.Get("Authorization"), " ")
	if !strings.EqualFold(scheme, "Bearer") {
		return false
	}
	tokens, _ := f.tokens() // the failed scrape raises an alert
	got, matches := sha256.Sum256([]byte(strings.TrimSpace(given))), 0
	for _, token := range tokens {
		want := sha256.Sum256([]byte(token))
		matches += subtle.ConstantTimeCompare(got[:], want[:])
	}
	return matches > 0
}

func (f File) tokens() (all []string, err error) {
	if f.Path == "" {
		return nil, nil
	}
	text, err := f.Read(f.Path)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", Property, err)
	}
	decoded, err := textfile.DecodeLenient(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %s: %w", Property, f.Path, err)
	}
	for i, line := range strings.Split(decoded, "\n") {
		token := strings.TrimSpace(line)
		if token == "" || strings.HasPrefix(token, "#") {
			continue
		}
		if len(token) < lengthMin || strings.ContainsFunc(token, func(r rune) bool { return r <= ' ' || r > '~' }) {
			return nil, fmt.Errorf("%s: line %d of %s is not a token: use at least %d random ASCII characters without spaces", Property, i+1, f.Path, lengthMin)
		}
		all = append(all, token)
	}
	if all == nil {
		return nil, fmt.Errorf("%s: %s contains no token: create one with 'openssl rand -hex 32'", Property, f.Path)
	}
	return all, nil
}
