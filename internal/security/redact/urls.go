package redact

import (
	"regexp"
	"strings"
	"sync"
)

const hostAndPort = `(\[[^\]]*\]|\$\{[^}]*\}|[^:,;]*)(:(\d*|\$\{[^}]*\}))?`

// secretParameters matches further names in a query. Elsewhere, these words rarely precede a secret.
const secretParameters = `sig|code|(?:[\w.-]*[-_.]|private|subscription)?key|` +
	`(?:[\w.-]*[-_.])?(?:auth|pass|passphrase|jwt|credentials?)`

var (
	// urlInText ends at a backslash, so that a masked JSON string or log line remains valid.
	urlInText = regexp.MustCompile(`[a-zA-Z][a-zA-Z0-9+.:-]*://[^\s"\\]+|jdbc:\w+:[^\s"\\]+`)
	// wholeURL matches the start of a value that is one URL, or a list of them.
	wholeURL = regexp.MustCompile(`^\s*([a-zA-Z][a-zA-Z0-9+.:-]*://|jdbc:)`)
	// nextURL separates the elements of a list.
	nextURL = regexp.MustCompile(`,\s*[a-zA-Z][a-zA-Z0-9+.-]*://`)
	// hostsOnly matches an authority without credentials. Any other one has a password with a slash.
	hostsOnly = regexp.MustCompile(`^` + hostAndPort + `(,` + hostAndPort + `)*(;.*)?$`)
	// tokenScheme matches the schemes whose user name is a secret if there is no password.
	tokenScheme = regexp.MustCompile(`(?i)^(http|ws|redis)`)
	reference   = regexp.MustCompile(`^\$\{[^}]*\}$`)
)

// parameter has one alternative for queries, and one for the lists of JDBC and Azure. Compiling it would delay the
// start of every command.
var parameter = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)` +
		`([?&](?:[\w.-]*(?:` + secretWords + `)|` + secretParameters + `)=)([^&]+)|` +
		`(;[\w.-]*(?:` + secretWords + `)=)([^;]+)`)
})

// URLs masks the passwords and the secret parameters of the URLs within a text. Unlike Text, it changes
// nothing else, so it suits log lines and values that must remain usable. A reference such as
// ${env:PASSWORD} is not a secret.
func URLs(text string) string {
	if !strings.Contains(text, "://") && !strings.Contains(text, "jdbc:") {
		return text
	}
	return urlInText.ReplaceAllStringFunc(text, maskList)
}

// Value is like URLs for the value of a property. If that is a URL, its secrets can have spaces, quotes and
// backslashes, because the drivers accept them.
func Value(value string) string {
	if wholeURL.MatchString(value) {
		return maskList(value)
	}
	return URLs(value)
}

func maskList(list string) string {
	if next := nextURL.FindStringIndex(list); next != nil {
		return maskURL(list[:next[0]]) + "," + maskList(list[next[0]+1:])
	}
	return maskURL(list)
}

func maskURL(address string) string {
	scheme, rest, hasAuthority := strings.Cut(address, "://")
	if !hasAuthority || strings.Contains(scheme, "?") {
		return maskParameters(address)
	}
	authority := rest[:authorityLength(rest)]
	at := strings.LastIndexByte(authority, '@')
	if at < 0 && !hostsOnly.MatchString(authority) {
		at = strings.LastIndexByte(rest, '@')
	}
	if at >= 0 {
		rest = maskUserInfo(scheme, rest[:at]) + rest[at:]
	}
	return scheme + "://" + maskParameters(rest)
}

func maskParameters(rest string) string {
	return parameter().ReplaceAllStringFunc(rest, func(pair string) string {
		name, value, _ := strings.Cut(pair, "=")
		return name + "=" + maskSecret(value)
	})
}

// authorityLength returns the offset of the path or the query. References can contain slashes.
func authorityLength(rest string) int {
	inReference := false
	for i, c := range rest {
		inReference = (inReference && c != '}') || strings.HasPrefix(rest[i:], "${")
		if !inReference && (c == '/' || c == '?') {
			return i
		}
	}
	return len(rest)
}

func maskUserInfo(scheme, userInfo string) string {
	afterUser := 0
	if strings.HasPrefix(userInfo, "${") {
		afterUser = strings.IndexByte(userInfo, '}') + 1
	}
	if colon := strings.IndexByte(userInfo[afterUser:], ':'); colon >= 0 {
		password := afterUser + colon + 1
		return userInfo[:password] + maskSecret(userInfo[password:])
	}
	if tokenScheme.MatchString(scheme) {
		return maskSecret(userInfo)
	}
	return userInfo
}

func maskSecret(secret string) string {
	if secret == "" || reference.MatchString(secret) {
		return secret
	}
	return Mask
}
