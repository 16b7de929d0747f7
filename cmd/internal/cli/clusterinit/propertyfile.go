package clusterinit

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
)

// propertyFile is a properties file that can be changed without losing its comments and its order.
type propertyFile struct{ parts []filePart }

// filePart is a property with its continuation lines, or a line without a property.
type filePart struct {
	name, value string
	text        string // with the final line break
}

func parsePropertyFile(name, text string) (*propertyFile, error) {
	list, err := properties.Parse(name, strings.NewReader(text))
	if err != nil {
		return nil, err
	}
	text, _ = textfile.DecodeLenient([]byte(text)) // as Parse has done
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	f := &propertyFile{}
	number, isContinued := 0, false
	for line := range strings.Lines(text) {
		number++
		line = strings.TrimSuffix(line, "\n")
		if !isContinued {
			f.parts = append(f.parts, filePart{})
		}
		part := &f.parts[len(f.parts)-1]
		if len(list) > 0 && list[0].Line == number {
			part.name, part.value, list = list[0].Name, list[0].Value, list[1:]
		}
		part.text += line + "\n"
		backslashes := len(line) - len(strings.TrimRight(line, `\`))
		isContinued = part.name != "" && backslashes%2 == 1
	}
	if isContinued { // a property that is added later must not become a part of the last one
		f.parts[len(f.parts)-1].text += "\n"
	}
	return f, nil
}

func (f *propertyFile) String() string {
	var b strings.Builder
	for _, part := range f.parts {
		b.WriteString(part.text)
	}
	return b.String()
}

func (f *propertyFile) names() (all []string) {
	for _, part := range f.parts {
		if part.name != "" && !slices.Contains(all, part.name) {
			all = append(all, part.name)
		}
	}
	return all
}

// get returns the definition that applies, which is the last one. It is zero if the file has none.
func (f *propertyFile) get(name string) filePart {
	for _, part := range slices.Backward(f.parts) {
		if part.name == name {
			return part
		}
	}
	return filePart{}
}

// agrees reports whether two results of get mean the same.
func (p filePart) agrees(other filePart) bool { return p.name == other.name && p.value == other.value }

// set replaces the definitions of a property, or appends one. A zero part removes the property.
func (f *propertyFile) set(name string, part filePart) {
	isOld := func(p filePart) bool { return p.name == name }
	at := slices.IndexFunc(f.parts, isOld)
	if at < 0 {
		at = len(f.parts)
	}
	f.parts = slices.Insert(slices.DeleteFunc(f.parts, isOld), at, part)
}
