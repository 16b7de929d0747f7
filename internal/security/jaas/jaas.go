// Package jaas parses JAAS login configurations, as they appear in sasl.jaas.config:
//
//	org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="secret";
//
// It also parses files with named sections of such lines, like the one that
// java.security.auth.login.config names. It does not interpret the options.
package jaas

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// Login is a login module with its options.
type Login struct {
	Module  string
	Options map[string]string
}

// ErrMalformed is the error for an invalid login. It never quotes the input, which contains
// passwords.
var ErrMalformed = errors.New(`expected MODULE required name="value" … ;`)

// ErrMalformedFile is the error for an invalid file.
var ErrMalformedFile = errors.New(`expected sections such as KafkaServer { MODULE required name="value" … ; };`)

// Parse parses one login. In a quoted value, a backslash escapes the next character.
func Parse(text string) (Login, error) {
	all, err := ParseAll(text)
	if err != nil {
		return Login{}, err
	}
	return all[0], nil
}

// ParseAll parses one or more logins, as in a section of a file.
func ParseAll(text string) (all []Login, err error) {
	r := reader{text}
	for len(all) == 0 || r.skip() {
		l, ok := r.login()
		if !ok {
			return nil, ErrMalformed
		}
		all = append(all, l)
	}
	return all, nil
}

// Of returns the login for a SASL mechanism, selected by the name of Kafka's login module. A single
// login applies to every mechanism. If no login matches, the result is empty.
func Of(all []Login, mechanism string) Login {
	if len(all) == 1 {
		return all[0]
	}
	kind, _, _ := strings.Cut(mechanism, "-") // SCRAM-SHA-512
	if kind == "GSSAPI" {
		kind = "Krb5"
	}
	for _, l := range all {
		class := l.Module[strings.LastIndexByte(l.Module, '.')+1:]
		if strings.EqualFold(strings.TrimSuffix(class, "LoginModule"), kind) {
			return l
		}
	}
	return Login{}
}

// Sections returns the text of each section of a file by name, for use with ParseAll.
// It decodes the bytes of the file. Only comments may contain bytes that are not UTF-8.
func Sections(raw []byte) (map[string]string, error) {
	file, err := textfile.DecodeLenient(raw)
	if err != nil {
		return nil, err
	}
	r, out := reader{file}, map[string]string{}
	for r.skip() {
		name := r.word("{;")
		if name == "" || !r.skip() || !r.take("{") {
			return nil, ErrMalformedFile
		}
		body := r.rest
		for r.skip() && !strings.HasPrefix(r.rest, "}") {
			login, ok := r.login()
			if !ok {
				return nil, ErrMalformedFile
			}
			for _, value := range login.Options {
				if !utf8.ValidString(value) {
					return nil, fmt.Errorf("an option in section %q is not UTF-8: %w", name, textfile.ErrEncoding)
				}
			}
		}
		out[name] = strings.TrimSpace(body[:len(body)-len(r.rest)])
		if !r.take("}") {
			return nil, ErrMalformedFile
		}
		r.skip()
		r.take(";")
	}
	return out, nil
}

// reader is a tokenizer.
type reader struct{ rest string }

const space = " \t\r\n\f"

// skip skips white space and comments. It reports whether any input remains.
func (r *reader) skip() bool {
	for {
		r.rest = strings.TrimLeft(r.rest, space)
		end := ""
		switch {
		case strings.HasPrefix(r.rest, "#"), strings.HasPrefix(r.rest, "//"):
			end = "\n"
			at := strings.IndexAny(r.rest, "\r\n")
			if at >= 0 {
				end = r.rest[at : at+1]
			}
		case strings.HasPrefix(r.rest, "/*"):
			end = "*/"
		default:
			return r.rest != ""
		}
		_, r.rest, _ = strings.Cut(r.rest, end)
	}
}

// take consumes sign if it comes next.
func (r *reader) take(sign string) (taken bool) {
	r.rest, taken = strings.CutPrefix(r.rest, sign)
	return taken
}

// word consumes the input up to white space or one of signs.
func (r *reader) word(signs string) string {
	end := strings.IndexAny(r.rest, space+signs)
	if end < 0 {
		end = len(r.rest)
	}
	word := r.rest[:end]
	r.rest = r.rest[end:]
	return word
}

// login parses a module, its flag and its options, up to a semicolon or the end.
func (r *reader) login() (l Login, ok bool) {
	r.skip()
	l = Login{Module: r.word(";{}"), Options: map[string]string{}}
	r.skip()
	flag := strings.ToLower(r.word(";{}"))
	if !slices.Contains([]string{"required", "requisite", "sufficient", "optional"}, flag) {
		return l, false
	}
	for r.skip() && !r.take(";") {
		name := r.word("=;{}")
		r.rest = strings.TrimLeft(r.rest, space)
		if !r.take("=") {
			return l, false
		}
		r.rest = strings.TrimLeft(r.rest, space)
		if l.Options[name], ok = r.value(); !ok {
			return l, false
		}
	}
	return l, true
}

// value parses a string in single or double quotes, or the text up to the next space or semicolon.
func (r *reader) value() (string, bool) {
	quote := byte('"')
	if r.take(`'`) {
		quote = '\''
	} else if !r.take(`"`) {
		word := r.word(";")
		return word, word != ""
	}
	var b strings.Builder
	for i := 0; i < len(r.rest); i++ {
		switch r.rest[i] {
		case '\\':
			if i++; i < len(r.rest) {
				b.WriteByte(r.rest[i])
			}
		case quote:
			r.rest = r.rest[i+1:]
			return b.String(), true
		default:
			b.WriteByte(r.rest[i])
		}
	}
	return "", false
}
