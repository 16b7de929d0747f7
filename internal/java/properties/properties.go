// Package properties parses Java properties files, the configuration format of Kafka and its
// ecosystem, and suggests corrections for misspelled names. It does not interpret the properties.
package properties

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// Limits of a properties file.
const (
	lenMax   = 1 << 20 // bytes
	countMax = 16384   // properties
)

// Property is one name and value.
type Property struct {
	Name  string
	Value string
	Line  int    // line number, from 1; 0 for the command line
	File  string // the name passed to Parse
}

// Place returns the property's location as FILE:LINE.
func (p *Property) Place() string { return fmt.Sprintf("%s:%d", p.File, p.Line) }

// Parse parses a Java properties file, such as Kafka's server.properties. It supports comments with
// # and !, the separators =, : and white space, backslash and \uXXXX escapes, and continuation
// lines. It returns the properties in file order, including duplicates. Errors name the file.
//
// The text must be UTF-8, or UTF-16 with a byte order mark. Only comments may contain other bytes,
// because a wrong guess about a value such as log.dirs would hide the data. An error about the
// encoding wraps [textfile.ErrEncoding], and does not quote the file.
func Parse(file string, r io.Reader) ([]Property, error) {
	out, _, err := ParseSaved(file, r)
	return out, err
}

// Joined is a continuation line that looks like a separate property.
type Joined struct {
	Into string // the property whose value includes the line
	Line Property
}

// latin1Remedy explains how to convert a file that was written for Java.
const latin1Remedy = "Kafka reads properties as ISO 8859-1, which 'iconv -f ISO-8859-1 -t UTF-8' converts"

// ParseSaved is like Parse, and also returns the continuation lines that may be unintended.
func ParseSaved(file string, r io.Reader) (out []Property, joined []Joined, err error) {
	text, err := io.ReadAll(io.LimitReader(r, lenMax+1))
	if err != nil {
		return nil, nil, fmt.Errorf("read %s: %w", file, err)
	}
	if len(text) > lenMax {
		return nil, nil, fmt.Errorf("%s is longer than %d bytes", file, lenMax)
	}
	decoded, err := textfile.DecodeLenient(text)
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", file, err)
	}
	p := reader{rest: decoded}
	for {
		line, number, ok := p.logicalLine()
		if !ok {
			return out, joined, nil
		}
		if p.invalidLine > 0 {
			const format = "%s:%d: this line is not UTF-8: %w (%s)"
			return nil, nil, fmt.Errorf(format, file, p.invalidLine, textfile.ErrEncoding, latin1Remedy)
		}
		property := Property{Line: number, File: file}
		if err := property.read(line); err != nil {
			return nil, nil, err
		}
		for _, line := range p.joined {
			line.File = file
			joined = append(joined, Joined{Into: property.Name, Line: line})
		}
		if len(out) == countMax {
			return nil, nil, fmt.Errorf("%s has more than %d properties", file, countMax)
		}
		out = append(out, property)
	}
}

// read parses the name and the value of a logical line.
func (p *Property) read(line string) (err error) {
	name, value := splitProperty(line)
	if p.Name, err = unescape(name); err != nil {
		return fmt.Errorf("%s: %w", p.Place(), err)
	}
	if p.Value, err = unescape(value); err != nil {
		return fmt.Errorf("%s: value of %s: %w", p.Place(), p.Name, err)
	}
	return nil
}

type reader struct {
	rest        string
	line        int        // number of the last line read
	invalidLine int        // the first line of the last property that is not valid UTF-8, or 0
	joined      []Property // its continuation lines that look like name=value, even if commented out
}

// naturalLine reads one line, and records whether it is valid UTF-8.
func (p *reader) naturalLine() (string, bool) {
	line, ok := p.cutLine()
	if p.invalidLine == 0 && !utf8.ValidString(line) {
		p.invalidLine = p.line
	}
	return line, ok
}

// cutLine reads one line, which ends with \n, \r or \r\n.
func (p *reader) cutLine() (string, bool) {
	if p.rest == "" {
		return "", false
	}
	p.line++
	end := strings.IndexAny(p.rest, "\r\n")
	if end < 0 {
		line := p.rest
		p.rest = ""
		return line, true
	}
	line := p.rest[:end]
	if strings.HasPrefix(p.rest[end:], "\r\n") {
		end++
	}
	p.rest = p.rest[end+1:]
	return line, true
}

// logicalLine reads the next property with its continuation lines, and returns the number of its
// first line.
func (p *reader) logicalLine() (string, int, bool) {
	for {
		p.invalidLine = 0
		p.joined = nil
		line, ok := p.naturalLine()
		if !ok {
			return "", 0, false
		}
		line = trimBlank(line)
		if line == "" || line[0] == '#' || line[0] == '!' {
			continue
		}
		number := p.line
		if !continues(line) {
			return line, number, true
		}
		whole := []byte(line)
		for continues(string(line)) {
			whole = whole[:len(whole)-1]
			if line, ok = p.naturalLine(); !ok {
				break
			}
			line = trimBlank(line)
			whole = append(whole, line...)
			if name, value, ok := strings.Cut(strings.TrimLeft(line, "#! \t\f"), "="); ok {
				p.joined = append(p.joined, Property{Name: strings.TrimRight(name, " \t\f"), Value: trimBlank(value), Line: p.line})
			}
		}
		if len(whole) > 0 {
			return string(whole), number, true
		}
	}
}

func trimBlank(s string) string { return strings.TrimLeft(s, " \t\f") }

// continues reports whether the line ends in an odd number of backslashes.
func continues(line string) bool {
	return (len(line)-len(strings.TrimRight(line, `\`)))%2 == 1
}

// splitProperty splits a line at the first unescaped separator.
func splitProperty(line string) (name, value string) {
	end := 0
	for end < len(line) && !strings.ContainsRune("=: \t\f", rune(line[end])) {
		if line[end] == '\\' {
			end++
		}
		end++
	}
	end = min(end, len(line))
	value = trimBlank(line[end:])
	if value != "" && (value[0] == '=' || value[0] == ':') {
		value = trimBlank(value[1:])
	}
	return line[:end], value
}

// unescape resolves backslash escapes, including surrogate pairs of \u escapes.
func unescape(s string) (string, error) {
	if !strings.Contains(s, `\`) {
		return s, nil
	}
	var b strings.Builder
	for i := 0; i < len(s); i++ {
		if s[i] != '\\' {
			b.WriteByte(s[i])
			continue
		}
		i++
		if i == len(s) {
			break
		}
		switch s[i] {
		case 't':
			b.WriteByte('\t')
		case 'n':
			b.WriteByte('\n')
		case 'r':
			b.WriteByte('\r')
		case 'f':
			b.WriteByte('\f')
		case 'u':
			r, ok := hex4(s[i+1:])
			if !ok {
				return "", fmt.Errorf(`\u must be followed by four hexadecimal digits`)
			}
			i += 4
			if utf16.IsSurrogate(r) && strings.HasPrefix(s[i+1:], `\u`) {
				if low, ok := hex4(s[i+3:]); ok {
					if pair := utf16.DecodeRune(r, low); pair != utf8.RuneError {
						r, i = pair, i+6
					}
				}
			}
			b.WriteRune(r)
		default:
			b.WriteByte(s[i])
		}
	}
	return b.String(), nil
}

// hex4 reads exactly four hexadecimal digits.
func hex4(s string) (rune, bool) {
	if len(s) < 4 {
		return 0, false
	}
	var r rune
	for _, c := range []byte(s[:4]) {
		digit := strings.IndexByte("0123456789abcdef", c|0x20)
		if digit < 0 || c < '0' {
			return 0, false
		}
		r = r<<4 | rune(digit)
	}
	return r, true
}
