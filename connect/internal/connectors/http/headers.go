package http

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"unicode"
)

// isToken reports whether text is a token as RFC 9110 defines it, such as the name of a header.
func isToken(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(c rune) bool {
		return c <= ' ' || c > '~' || strings.ContainsRune(`"(),/:;<=>?@[\]{}`, c)
	})
}

func hasControl(value string) bool {
	return strings.ContainsFunc(value, func(c rune) bool { return c != '\t' && unicode.IsControl(c) })
}

// parseHeaders parses a list of headers in the form Name:value. If the separator is a comma, an
// entry without a name continues the previous value, as in "Accept: text/html, text/plain". The
// errors do not quote values, which may be secrets.
func parseHeaders(text, separator string) (out []pair, err error) {
	entries := []string{text}
	if separator != "" {
		entries = strings.Split(text, separator)
	}
	for i, entry := range entries {
		name, value, ok := strings.Cut(entry, ":")
		switch name = strings.TrimSpace(name); {
		case strings.TrimSpace(entry) == "":
			continue
		case ok && isToken(name) && !(separator == "," && strings.HasPrefix(value, "//")): // a URL is not a header
			out = append(out, pair{name, strings.TrimSpace(value)})
		case separator == "," && len(out) > 0:
			out[len(out)-1].value += "," + strings.TrimRightFunc(entry, unicode.IsSpace)
		default:
			return nil, fmt.Errorf("entry %d does not have the form Name:value", i+1)
		}
		if last := out[len(out)-1]; hasControl(last.value) {
			return nil, fmt.Errorf("the value of header %s contains a line break or a control character", last.name)
		}
	}
	return out, nil
}

// setHeaders replaces the headers of a request that have the given names. A name may occur more
// than once.
func setHeaders(req *http.Request, headers []pair) {
	for _, h := range headers {
		req.Header.Del(h.name)
	}
	for _, h := range headers {
		if strings.EqualFold(h.name, "Host") { // net/http ignores this entry in the map
			req.Host = h.value
		} else {
			req.Header.Add(h.name, h.value)
		}
	}
}

// nextLink returns the target of the link with the relation type "next", or "". It parses the Link
// header as RFC 8288 defines it, so targets and quoted parameters may contain commas and semicolons.
func nextLink(header http.Header) string {
	rest := strings.Join(header.Values("Link"), ",")
	for {
		_, link, found := strings.Cut(rest, "<")
		target, params, closed := strings.Cut(link, ">")
		if !found || !closed {
			return ""
		}
		var relations string
		if relations, rest = linkRelations(params); slices.Contains(strings.Fields(strings.ToLower(relations)), "next") {
			return strings.TrimSpace(target)
		}
	}
}

// linkRelations parses the parameters of one link. It returns the value of the first rel parameter,
// and the text after the link.
func linkRelations(text string) (relations, rest string) {
	for {
		params, more := strings.CutPrefix(strings.TrimSpace(text), ";")
		if !more {
			return relations, text
		}
		var name, value string
		if name, text = cutBefore(params, "=;,"); strings.HasPrefix(text, "=") {
			value, text = parameterValue(strings.TrimSpace(text[1:]))
		}
		if relations == "" && strings.EqualFold(strings.TrimSpace(name), "rel") {
			relations = value
		}
	}
}

// parameterValue parses the token or the quoted string at the start of text.
func parameterValue(text string) (value, rest string) {
	if !strings.HasPrefix(text, `"`) {
		return cutBefore(text, ";,")
	}
	var out strings.Builder
	for i := 1; i < len(text); i++ {
		if text[i] == '"' {
			return out.String(), text[i+1:]
		}
		if text[i] == '\\' && i+1 < len(text) {
			i++
		}
		out.WriteByte(text[i])
	}
	return out.String(), ""
}

// cutBefore splits text before the first of the delimiters.
func cutBefore(text, delimiters string) (before, rest string) {
	if at := strings.IndexAny(text, delimiters); at >= 0 {
		return text[:at], text[at:]
	}
	return text, ""
}
