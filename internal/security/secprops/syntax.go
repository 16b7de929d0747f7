package secprops

import (
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/moldau/moldau/internal/java/properties"
)

// quotes contains ASCII and typographic quotation marks.
const quotes = "\"'`\u2018\u2019\u201c\u201d\u201e\u00ab\u00bb"

// dottedName matches the name of a property, but not a JAAS option or a line of PEM text.
var dottedName = regexp.MustCompile(`^[\w>-]+(\.[\w>-]+)+$`)

// Parse is like properties.Parse, but rejects a file in which a security property has become part
// of another property's value.
func Parse(file string, r io.Reader) ([]properties.Property, error) {
	list, joined, err := properties.ParseSaved(file, r)
	if err != nil {
		return nil, err
	}
	for _, j := range joined {
		// JAAS options can have names such as ssl.truststore.location, but their values are quoted.
		isOption := strings.HasSuffix(j.Into, "sasl.jaas.config") && strings.HasPrefix(j.Line.Value, `"`)
		if isSecurityName(j.Line.Name) && !isOption {
			return nil, fmt.Errorf("%s: the backslash at the end of the previous line makes %s part of the value of %s: remove the backslash",
				j.Line.Place(), j.Line.Name, j.Into)
		}
	}
	for _, p := range list {
		err := checkSplit(p)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", p.Place(), err)
		}
	}
	return list, nil
}

// checkSplit rejects a line that was meant to set a security property, but whose name ends elsewhere.
// A space ends a name, so a line such as "export security.protocol=SSL" sets the property export.
func checkSplit(p properties.Property) error {
	word := ""
	if end := strings.IndexAny(p.Value, "=:"); end >= 0 {
		word = strings.TrimSpace(p.Value[:end])
	}
	for _, name := range Protections() {
		rest, hasPrefix := strings.CutPrefix(p.Name, name)
		switch {
		case word == name && !strings.Contains(p.Name, "."):
			return fmt.Errorf("this line does not set %s: remove %+q before the name", name, p.Name)
		case word != "" && (p.Name+word == name || p.Name+"."+word == name):
			return fmt.Errorf("this line does not set %s: the name contains a space", name)
		case hasPrefix && rest != "" && rest[0] >= utf8.RuneSelf && p.Value == "":
			return fmt.Errorf("this line does not set %s: %+q follows the name instead of =", name, []rune(rest)[0])
		}
	}
	return nil
}

func isSecurityName(name string) bool { return dottedName.MatchString(name) && Resembles(name) }

// CheckValue validates the trimmed value of a security property of a client or a server. name is
// the property's name without a prefix. Errors do not quote secrets.
func CheckValue(name, value string) error {
	valid := choices(name)
	switch {
	case valid != nil && !containsFold(valid, value):
		return fmt.Errorf("invalid value %+q for %s: must be one of %s", value, name, strings.TrimSuffix(strings.Join(valid, ", "), ", "))
	case secretNames.MatchString(name):
		return nil
	case slices.ContainsFunc(strings.Fields(value), startsComment):
		return fmt.Errorf("invalid value for %s: the value continues to the end of the line, so put the comment on its own line", name)
	}
	for _, element := range append(strings.Split(value, ","), value) {
		element = strings.Trim(element, " \t")
		if isQuoted(element) {
			return fmt.Errorf("invalid value for %s: the quotes are part of the value, so remove them", name)
		}
		if strings.TrimFunc(element, isInvisible) != element {
			return fmt.Errorf("invalid value for %s: it contains an invisible character, so retype it", name)
		}
	}
	return nil
}

// CheckHiddenNames validates a list of fields whose values must be removed or masked. With quotes or a
// comment, an element would match no field. A name may start with #.
func CheckHiddenNames(value string) error {
	for _, element := range append(strings.Split(value, ","), value) {
		if isQuoted(strings.TrimSpace(element)) {
			return errors.New("the quotes are part of the value, so remove them")
		}
	}
	for element := range strings.SplitSeq(value, ",") {
		words := strings.Fields(element)
		if len(words) > 1 && slices.ContainsFunc(words[1:], startsComment) {
			return errors.New("the value continues to the end of the line, so put the comment on its own line")
		}
	}
	return nil
}

func startsComment(word string) bool { return word[0] == '#' || word == "//" }

func isQuoted(text string) bool {
	first, _ := utf8.DecodeRuneInString(text)
	last, size := utf8.DecodeLastRuneInString(text)
	return len(text) > size && strings.ContainsRune(quotes, first) && strings.ContainsRune(quotes, last)
}

// isInvisible reports whether r looks like a space or has no glyph.
func isInvisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// Misspelled returns the element of Protections that name was probably meant to be, or "".
func Misspelled(name string) string {
	_, known := Client(name)
	if known || requiresJava(name) || serverOnly(name) {
		return ""
	}
	bare := strings.TrimFunc(name, func(r rune) bool { return r > unicode.MaxASCII || !unicode.IsLetter(r) })
	return properties.Near(bare, Protections())
}
