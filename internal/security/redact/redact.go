// Package redact removes secrets from text that is logged or shown to users.
package redact

import (
	"regexp"
	"strings"
)

// Mask replaces a secret.
const Mask = "********"

// URL returns an address without its password. The address does not have to be valid, because
// invalid addresses are the ones that errors quote. A user name without a password is masked too,
// since it is usually a token.
func URL(address string) string {
	at := strings.LastIndexByte(address, '@')
	if at < 0 {
		return address
	}
	start := 0
	if i := strings.Index(address[:at], "://"); i >= 0 {
		start = i + len("://")
	}
	if i := strings.IndexByte(address[start:at], ':'); i >= 0 {
		start += i + 1
	}
	return address[:start] + Mask + address[at:]
}

// secretWords end the names of the options that hold secrets.
const secretWords = `password|passwd|pwd|secret|token|api[-_.]?key|(?:access|account)[-_.]?key|` +
	`authorization|cookie|signature`

// The patterns of secrets within text.
var (
	userInfo = regexp.MustCompile(`(://[^\s/:@]*:)\S+@|(://)[^\s/:@]+@`)
	option   = regexp.MustCompile(`(?i)((?:` + secretWords + `|[?&](?:key|sig|code))["']?\s*[=:]\s*)[^\n]+`)
)

// Text masks the credentials of URLs, and options such as password=… in connection strings, queries
// and headers. The end of an option's value depends on its syntax, so Text masks the rest of the
// line.
func Text(text string) string {
	return option.ReplaceAllString(userInfo.ReplaceAllString(text, "${1}${2}"+Mask+"@"), "${1}"+Mask)
}

// Embedded returns the secrets that Text would mask, each up to the next common separator.
func Embedded(text string) (secrets []string) {
	for _, m := range userInfo.FindAllStringSubmatch(text, -1) {
		secrets = append(secrets, m[0][len(m[1])+len(m[2]):len(m[0])-1])
	}
	for part := range strings.FieldsFuncSeq(strings.ReplaceAll(text, "&", ";&"), func(r rune) bool { return r == ';' || r == '|' }) {
		if m := option.FindStringSubmatch(part); m != nil {
			secrets = append(secrets, m[0][len(m[1]):])
		}
	}
	return secrets
}

var secretName = regexp.MustCompile(`(?i)(password|passwd|passphrase|pwd|secret|token|credentials?|authorization|jaas\.config|user\.info|(api|access|private|secret|account|keystore)[-_.]?key|sslkey|sas-token\..+|credentials\.json)$`)

// IsSecretName reports whether the name of a property suggests that its value is a secret.
func IsSecretName(name string) bool { return secretName.MatchString(name) }
