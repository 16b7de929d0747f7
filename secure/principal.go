package secure

import (
	"encoding/asn1"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// Names holds ssl.principal.mapping.rules, which map a certificate's distinguished name to a user
// name.
type Names struct{ rules []nameRule }

type nameRule struct {
	pattern     *regexp.Regexp // nil for DEFAULT, which keeps the name
	replacement string
	fold        func(string) string
}

// ParseNames parses a comma-separated list of DEFAULT and RULE:pattern/replacement/[LU].
func ParseNames(text string) (Names, error) {
	var n Names
	for rest := strings.TrimSpace(text); rest != ""; rest = strings.TrimLeft(rest, ", \t\n") {
		if after, ok := strings.CutPrefix(rest, "DEFAULT"); ok {
			n.rules = append(n.rules, nameRule{})
			rest = after
			continue
		}
		after, ok := strings.CutPrefix(rest, "RULE:")
		if !ok {
			return n, errors.New("invalid value for ssl.principal.mapping.rules: expected DEFAULT, or RULE:pattern/replacement/ optionally followed by L or U")
		}
		pattern, after, a := cutSlash(after)
		replacement, after, b := cutSlash(after)
		if !a || !b {
			return n, errors.New("invalid value for ssl.principal.mapping.rules: a RULE is incomplete: expected RULE:pattern/replacement/")
		}
		compiled, err := regexp.Compile("^(?:" + pattern + ")$")
		if err != nil {
			return n, fmt.Errorf("invalid value for ssl.principal.mapping.rules: %w", err)
		}
		r := nameRule{pattern: compiled, replacement: groups.ReplaceAllString(strings.ReplaceAll(replacement, `\/`, "/"), "$${$1}")}
		switch {
		case strings.HasPrefix(after, "L"):
			r.fold, after = strings.ToLower, after[1:]
		case strings.HasPrefix(after, "U"):
			r.fold, after = strings.ToUpper, after[1:]
		}
		n.rules = append(n.rules, r)
		rest = after
	}
	return n, nil
}

// groups matches Java's group references in a replacement, such as $1.
var groups = regexp.MustCompile(`\$([0-9])`)

// cutSlash cuts s at the first unescaped slash.
func cutSlash(s string) (before, after string, ok bool) {
	for i := range len(s) {
		if s[i] == '/' && (i == 0 || s[i-1] != '\\') {
			return s[:i], s[i+1:], true
		}
	}
	return s, "", false
}

// User maps a distinguished name with the first matching rule. It returns an error if no rule
// matches.
func (n Names) User(name string) (string, error) {
	for _, r := range n.rules {
		if r.pattern == nil {
			return name, nil
		}
		if m := r.pattern.FindStringSubmatchIndex(name); m != nil {
			out := string(r.pattern.ExpandString(nil, r.replacement, name, m))
			if r.fold != nil {
				out = r.fold(out)
			}
			return out, nil
		}
	}
	return "", fmt.Errorf("no rule in ssl.principal.mapping.rules matches %s", name)
}

// keywords holds the attribute names of RFC 2253. Other attributes are written as OIDs.
var keywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.10": "O", "2.5.4.11": "OU", "2.5.4.6": "C", "2.5.4.9": "STREET",
	"0.9.2342.19200300.100.1.25": "DC", "0.9.2342.19200300.100.1.1": "UID",
}

// attribute is one part of a distinguished name, with its encoded value.
type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is a relative distinguished name. Package asn1 recognizes a set by the suffix of the
// type's name.
type attributeSET []attribute

// DN formats a certificate's subject as X500Principal.getName does in Java 25, so that ACLs and
// mapping rules from Kafka match.
func DN(rawSubject []byte) string {
	var names []attributeSET
	if rest, err := asn1.Unmarshal(rawSubject, &names); err != nil || len(rest) > 0 {
		return ""
	}
	var parts []string
	for _, side := range slices.Backward(names) {
		var same []string
		for _, a := range side {
			id := a.Type.String()
			keyword, ok := keywords[id]
			if !ok {
				keyword = id
			}
			if ok && isText(a.Value) {
				same = append(same, keyword+"="+escaped(textOf(a.Value)))
			} else {
				same = append(same, keyword+"=#"+hex.EncodeToString(a.Value.FullBytes))
			}
		}
		parts = append(parts, strings.Join(same, "+"))
	}
	return strings.Join(parts, ",")
}

// isText reports whether Java formats a value as text. Java formats NumericString, VisibleString
// and UniversalString as bytes.
func isText(v asn1.RawValue) bool {
	switch v.Tag {
	case asn1.TagUTF8String, asn1.TagPrintableString, asn1.TagT61String, asn1.TagIA5String, asn1.TagGeneralString, asn1.TagBMPString:
		return v.Class == asn1.ClassUniversal
	}
	return false
}

// textOf decodes a string by its type. As UTF-8, different subjects would get the same name.
func textOf(v asn1.RawValue) string {
	var runes []rune
	switch v.Tag {
	case asn1.TagT61String: // Java reads it as Latin-1
		for _, b := range v.Bytes {
			runes = append(runes, rune(b))
		}
	case asn1.TagBMPString:
		units := make([]uint16, len(v.Bytes)/2) // crypto/x509 rejects an odd length
		_, _ = binary.Decode(v.Bytes, binary.BigEndian, units)
		runes = utf16.Decode(units)
	default:
		return validUTF8(v.Bytes)
	}
	return string(runes)
}

// escaped escapes a value as Java does.
func escaped(s string) string {
	first := len(s) - len(strings.TrimLeft(s, edges))
	last := len(strings.TrimRight(s, edges))
	var b strings.Builder
	for i, r := range s {
		switch {
		case r == 0:
			b.WriteString(`\00`)
			continue
		case i < first, i >= last, strings.ContainsRune(`,=+<>#;"\`, r):
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}

// edges lists the characters that are escaped at the start or end of a value.
const edges = " \r"

// validUTF8 replaces each truncated character with one U+FFFD, as Java does. Go would replace each
// of its bytes.
func validUTF8(text []byte) string {
	var b strings.Builder
	for len(text) > 0 {
		r, n := utf8.DecodeRune(text)
		if r == utf8.RuneError && n == 1 {
			for n < len(text) && !utf8.FullRune(text[:n+1]) {
				n++
			}
		}
		b.WriteRune(r)
		text = text[n:]
	}
	return b.String()
}
