package kerberos

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// nameRules maps principals to user names, as sasl.kerberos.principal.to.local.rules specifies.
type nameRules struct {
	rules        []nameRule
	defaultRealm string
}

// nameRule is DEFAULT, or RULE:[parts:format](match)s/from/to/g/L.
type nameRule struct {
	isDefault   bool
	parts       int
	format      string
	match, from *regexp.Regexp // nil if absent
	to          string         // a template for regexp.Expand
	all         bool
	letterCase  string // "L", "U" or ""
}

// parseRules parses a comma-separated list of rules.
func parseRules(text, defaultRealm string) (nameRules, error) {
	syntax := regexp.MustCompile(`^RULE:\[(\d+):([^\]]*)\](\(([^)]*)\))?(s/([^/]*)/([^/]*)/(g)?)?/?([LU])?$`)
	out := nameRules{defaultRealm: defaultRealm}
	for item := range strings.SplitSeq(text, ",") {
		var r nameRule
		var err error
		switch item = strings.TrimSpace(item); {
		case item == "DEFAULT":
			r.isDefault = true
		case syntax.MatchString(item):
			r, err = parseRule(syntax.FindStringSubmatch(item))
		default:
			err = errors.New("expected DEFAULT or RULE:[n:format](regexp)s/pattern/replacement/, separated by commas")
		}
		if err != nil {
			return out, fmt.Errorf("invalid rule %q in sasl.kerberos.principal.to.local.rules: %w", item, err)
		}
		out.rules = append(out.rules, r)
	}
	return out, nil
}

func parseRule(m []string) (r nameRule, err error) {
	r = nameRule{format: m[2], all: m[8] != "", letterCase: m[9]}
	if r.parts, err = strconv.Atoi(m[1]); err != nil {
		return r, err
	}
	if _, err = expandFormat(r.format, r.parts, func(int) string { return "" }); err != nil {
		return r, err
	}
	if m[3] != "" {
		if r.match, err = regexp.Compile(`^(?:` + m[4] + `)$`); err != nil {
			return r, err
		}
	}
	if m[5] != "" {
		if r.from, err = regexp.Compile(m[6]); err != nil {
			return r, err
		}
		r.to, err = template(m[7], r.from.NumSubexp())
	}
	return r, err
}

// expandFormat replaces $0 to $last in a format.
func expandFormat(format string, last int, value func(int) string) (string, error) {
	pieces := strings.Split(format, "$")
	for i, piece := range pieces[1:] {
		rest := strings.TrimLeft(piece, "0123456789")
		n, err := strconv.Atoi(piece[:len(piece)-len(rest)])
		if err != nil || n > last {
			return "", fmt.Errorf("the format may use only $0 to $%d", last)
		}
		pieces[i+1] = value(n) + rest
	}
	return strings.Join(pieces, ""), nil
}

// template converts a Java replacement string to Go's syntax. In Java, "$1x" is group 1 followed by
// x, and a backslash escapes the next character.
func template(java string, groups int) (string, error) {
	var b strings.Builder
	for i := 0; i < len(java); i++ {
		switch rest := java[i+1:]; {
		case java[i] == '\\' && rest != "":
			b.WriteString(strings.ReplaceAll(rest[:1], "$", "$$"))
			i++
		case java[i] != '$':
			b.WriteByte(java[i])
		case rest != "" && rest[0] >= '0' && rest[0] <= '9' && int(rest[0]-'0') <= groups:
			b.WriteString("${" + rest[:1] + "}")
			i++
		default:
			return "", fmt.Errorf("the replacement may use only $0 to $%d", min(groups, 9))
		}
	}
	return b.String(), nil
}

// user returns the user name of a principal. The first rule that applies decides.
func (n nameRules) user(p principal) (string, error) {
	// A separator inside a component would let one principal look like another to a rule.
	ambiguous := slices.ContainsFunc(append([]string{p.realm}, p.parts...), func(s string) bool { return strings.ContainsAny(s, "/@") })
	if ambiguous || len(p.parts) < 1 || len(p.parts) > 2 {
		return "", fmt.Errorf("principal %s is not supported: expected name@REALM or service/host@REALM", p)
	}
	for _, r := range n.rules {
		name, applies := r.apply(p, n.defaultRealm)
		if !applies {
			continue
		}
		if name == "" || strings.ContainsAny(name, "/@") {
			return "", fmt.Errorf("sasl.kerberos.principal.to.local.rules maps %s to %q, but a user name must not be empty or contain / or @", p, name)
		}
		return name, nil
	}
	return "", fmt.Errorf("no rule in sasl.kerberos.principal.to.local.rules applies to %s; DEFAULT applies only to realm %s", p, n.defaultRealm)
}

func (r nameRule) apply(p principal, defaultRealm string) (name string, applies bool) {
	if r.isDefault {
		return p.parts[0], p.realm == defaultRealm
	}
	if len(p.parts) != r.parts {
		return "", false
	}
	values := append([]string{p.realm}, p.parts...)
	name, _ = expandFormat(r.format, r.parts, func(i int) string { return values[i] }) // parseRule has checked the format
	if r.match != nil && !r.match.MatchString(name) {
		return "", false
	}
	if r.from != nil && r.all {
		name = r.from.ReplaceAllString(name, r.to)
	} else if r.from != nil {
		if at := r.from.FindStringSubmatchIndex(name); at != nil {
			name = name[:at[0]] + string(r.from.ExpandString(nil, r.to, name, at)) + name[at[1]:]
		}
	}
	switch r.letterCase {
	case "L":
		name = strings.ToLower(name)
	case "U":
		name = strings.ToUpper(name)
	}
	return name, true
}
