package worker

import (
	"cmp"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/redact"
)

// redactor holds the secrets that must not appear in messages.
type redactor struct {
	secrets []string // longest first, because one secret may contain another
	names   []string // property and connector names, which are not redacted even if they contain a secret
}

// newRedactor returns a redactor for passwords and for values that were resolved from references.
func newRedactor(plan *Plan, resolved map[string]string, secrets []string) redactor {
	const tooShort = 4 // shorter values cannot be distinguished from other text
	var h redactor
	var names []string
	if plan != nil {
		names = append(names, plan.Connector.Name)
		for _, k := range plan.Keys {
			names = append(names, k.Name)
			if k.Type == sdk.Password {
				secrets = append(secrets, resolved[k.Name])
				for _, other := range k.Also {
					secrets = append(secrets, resolved[other])
				}
			}
		}
	}
	for _, s := range append(secrets, literals(resolved)...) {
		if len(s) < tooShort {
			continue
		}
		quoted := strconv.Quote(s)
		h.secrets = append(h.secrets, s, url.QueryEscape(s), url.PathEscape(s), url.User(s).String(), quoted[1:len(quoted)-1]) // errors may contain the secret in URL-escaped or quoted form
		for _, n := range names {
			if n != s && strings.Contains(n, s) {
				h.names = append(h.names, n)
			}
		}
	}
	longest := func(a, b string) int { return cmp.Or(len(b)-len(a), strings.Compare(a, b)) }
	slices.SortFunc(h.secrets, longest)
	slices.SortFunc(h.names, longest)
	h.secrets = slices.Compact(h.secrets)
	return h
}

// literals returns the secrets in a configuration that its names and values reveal: properties such
// as a converter's credentials, and passwords within URLs and headers.
func literals(config map[string]string) (secrets []string) {
	for _, name := range sdk.SortedKeys(config) {
		if value := config[name]; redact.IsSecretName(name) {
			secrets = append(secrets, value)
		} else {
			secrets = append(secrets, redact.Embedded(value)...)
		}
	}
	return secrets
}

// hide removes secrets from a message.
func (h redactor) hide(text string) string {
	var out strings.Builder
	for at := 0; at < len(text); {
		rest := text[at:]
		begins := func(part string) bool { return strings.HasPrefix(rest, part) }
		secret, name := slices.IndexFunc(h.secrets, begins), -1
		if at == 0 || !inWord(text[at-1]) {
			name = slices.IndexFunc(h.names, func(n string) bool { return begins(n) && (len(n) == len(rest) || !inWord(rest[len(n)])) })
		}
		switch {
		case name >= 0 && (secret < 0 || len(h.names[name]) > len(h.secrets[secret])):
			out.WriteString(h.names[name])
			at += len(h.names[name])
		case secret >= 0:
			out.WriteString("********")
			at += len(h.secrets[secret])
		default:
			out.WriteByte(text[at])
			at++
		}
	}
	return out.String()
}

func inWord(c byte) bool {
	return c >= '0' && c <= '9' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c == '_' || c == '-'
}

// isAddressOrUser reports whether a property's value only identifies a server or a user. Error
// messages need to show such values.
func isAddressOrUser(name, value string) bool {
	for _, end := range []string{".hostname", ".port", ".user", ".username", ".dbname", ".bucket.name", ".region"} {
		if strings.HasSuffix(name, end) {
			return true
		}
	}
	u, err := url.Parse(value)
	return err == nil && (u.Scheme == "http" || u.Scheme == "https") && u.Host != "" && u.User == nil && strings.Trim(u.Path, "/") == "" && u.RawQuery == "" && u.Fragment == ""
}
