package http

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"mime"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/textfile"
)

var cursorReference = regexp.MustCompile(`\$\{offset\.([^}]*)\}`)

// fill replaces each ${offset.NAME} in text with the escaped part of the cursor.
func fill(cursor map[string]any, text string, escape func(string) string) string {
	return cursorReference.ReplaceAllStringFunc(text, func(ref string) string {
		value, _ := cursor[cursorReference.FindStringSubmatch(ref)[1]].(string) // empty if not set yet
		return escape(value)
	})
}

func unescaped(value string) string { return value }

func escapeJSON(value string) string {
	quoted := sdk.AppendQuoted(nil, value)
	return string(quoted[1 : len(quoted)-1])
}

// request returns the request for a cursor.
func (s *source) request(ctx context.Context, cursor map[string]any) (*http.Request, error) {
	address, err := s.requestURL(cursor)
	if err != nil {
		return nil, err
	}
	headers, err := parseHeaders(s.Config.Text("http.request.headers"), ",")
	if err != nil {
		return nil, err
	}
	kind := "application/json"
	for i, h := range headers {
		if headers[i].value = fill(cursor, h.value, unescaped); hasControl(headers[i].value) {
			return nil, fmt.Errorf("the cursor contains a control character, which is not allowed in header %s", h.name)
		}
		if strings.EqualFold(h.name, "Content-Type") {
			kind = strings.ToLower(h.value)
		}
	}
	body := s.fillBody(cursor, kind)
	req, err := http.NewRequestWithContext(ctx, strings.ToUpper(s.Config.Text("http.request.method")), address, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	req.Header.Set("Accept", "application/json")
	if body != "" {
		req.Header.Set("Content-Type", kind)
	}
	setHeaders(req, headers)
	return req, nil
}

// fillBody returns the request body for a media type. In JSON, a reference within a string is
// escaped. A reference outside of a string inserts JSON, such as a number or an array.
func (s *source) fillBody(cursor map[string]any, kind string) string {
	template := s.Config.Text("http.request.body")
	switch {
	case strings.Contains(kind, "x-www-form-urlencoded"):
		return fill(cursor, template, url.QueryEscape)
	case !strings.Contains(kind, "json"):
		return fill(cursor, template, unescaped)
	}
	return jsonPart.ReplaceAllStringFunc(template, func(part string) string {
		if part[0] == '"' {
			return fill(cursor, part, escapeJSON)
		}
		return fill(cursor, part, unescaped)
	})
}

// jsonPart matches a JSON string, or the text between two strings.
var jsonPart = regexp.MustCompile(`"(?:[^"\\]|\\.)*"|[^"]+`)

// requestURL returns the URL of the next page, or the configured URL with its parameters.
func (s *source) requestURL(cursor map[string]any) (string, error) {
	if next, _ := cursor[nextName].(string); s.paged && s.address && next != "" {
		return next, nil
	}
	u, err := url.Parse(fill(cursor, s.Config.Text("http.request.url"), escapeQuery))
	if err != nil {
		return "", err
	}
	params, err := pairs(s.Config.Text("http.request.params"), "&", "=")
	if err != nil || len(params) == 0 {
		return u.String(), err
	}
	given := url.Values{}
	for _, p := range params {
		if value := fill(cursor, p.value, unescaped); value != "" {
			given.Add(p.name, value)
		}
	}
	query := u.Query()
	maps.Copy(query, given)
	u.RawQuery = query.Encode()
	return u.String(), nil
}

// parseBody parses a JSON response. It returns nil for an empty body.
func parseBody(a response) (any, error) {
	body, err := textfile.ToUTF8(a.body)
	if err != nil {
		return nil, err
	}
	body = bytes.TrimSpace(body)
	if len(body) == 0 {
		return nil, nil
	}
	if !utf8.Valid(body) { // the JSON parser would replace the invalid bytes
		_, params, _ := mime.ParseMediaType(a.header.Get("Content-Type")) // an invalid header has no charset
		switch strings.ToLower(params["charset"]) {
		case "iso-8859-1", "latin1", "windows-1252":
			body, _ = charmap.Windows1252.NewDecoder().Bytes(body) // every byte has a mapping
		default:
			return nil, errors.New("the response is not UTF-8, and its Content-Type does not name the charset ISO-8859-1 or windows-1252")
		}
	}
	return sdk.ParseJSON(body)
}
