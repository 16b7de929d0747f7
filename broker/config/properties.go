package config

import (
	"fmt"
	"io"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
)

// Property is one name and value from the node's configuration.
type Property properties.Property

// position returns where the property was set: FILE:LINE or the name of an environment variable. It
// returns "" for the command line.
func (p *Property) position() string {
	if p.Line == 0 {
		return p.File
	}
	return (*properties.Property)(p).Place()
}

// ParseProperties reads a Kafka properties file (see properties.Parse).
func ParseProperties(file string, r io.Reader) (out []Property, err error) {
	parsed, joined, err := properties.ParseSaved(file, r)
	for _, p := range parsed {
		out = append(out, Property(p))
	}
	if form, at := otherFormat(out); form != "" && err == nil {
		const format = "%s: this looks like %s: write each property on its own line, such as node.id=1"
		return nil, fmt.Errorf(format, at.position(), form)
	}
	for _, j := range joined {
		if err == nil && swallowed(j) {
			const format = "%s:%d: the backslash at the end of this line makes line %d, which sets %s, " +
				"part of the value of %s: remove the backslash, or double it if the value ends with one"
			return nil, fmt.Errorf(format, file, j.Line.Line-1, j.Line.Line, j.Line.Name, j.Into)
		}
	}
	return out, err
}

// swallowed reports whether a continuation line was meant to be a separate property. JAAS options
// are exempt: they can have property names such as ssl.truststore.location, but their values are
// quoted.
func swallowed(j properties.Joined) bool {
	option := strings.HasSuffix(j.Into, "sasl.jaas.config") && strings.HasPrefix(j.Line.Value, `"`)
	return isSetting(foldListener(j.Line.Name)) && !option
}
