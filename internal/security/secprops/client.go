package secprops

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/security/jaas"
)

// Read returns a client's properties by name. The last value of a name applies, and values are
// trimmed, as in Kafka. Read rejects an invalid or misspelled security property with its position.
func Read(list []properties.Property) (map[string]string, error) {
	set := map[string]string{}
	last := map[string]int{}
	for i, p := range list {
		set[p.Name] = strings.TrimSpace(p.Value)
		last[p.Name] = i
	}
	for i, p := range list {
		if last[p.Name] != i {
			continue
		}
		err := checkProperty(p.Name, set)
		if err != nil && p.Line > 0 {
			return nil, fmt.Errorf("%s: %w", p.Place(), err)
		}
		if err != nil {
			return nil, err
		}
	}
	return set, nil
}

// ReadMap is like Read for properties that have no position.
func ReadMap(given map[string]string) (map[string]string, error) {
	var list []properties.Property
	for _, name := range slices.Sorted(maps.Keys(given)) {
		list = append(list, properties.Property{Name: name, Value: given[name]})
	}
	return Read(list)
}

func checkProperty(name string, set map[string]string) error {
	value := set[name]
	values, known := Client(name)
	if !known && value != "" {
		// A file that librdkafka also reads has both sasl.mechanisms and sasl.mechanism.
		meant := Misspelled(name)
		if meant != "" && (set[meant] == "" || meant == "security.protocol") && !strings.EqualFold(set[meant], value) {
			return fmt.Errorf("invalid name %+q: did you mean %s?", name, meant)
		}
	}
	if hasOnlyClientPrefix(name, set) {
		return fmt.Errorf("%s applies only to a Connect worker: set security.protocol", name)
	}
	if name == "sasl.jaas.config" && applies(name, set) && hasNoBreakSeparator(value) {
		return errors.New("sasl.jaas.config contains a non-breaking space (U+00A0): replace it with a regular space")
	}
	if value != "" && applies(name, set) {
		if requiresJava(name) {
			return fmt.Errorf("the security property %s is not supported, because it requires Java code", name)
		}
		if values != nil && !containsFold(values, value) {
			return fmt.Errorf("the value %q of the security property %s is not supported: must be %s", value, name, strings.Join(values, " or "))
		}
	}
	// TLS properties also apply to HTTPS requests, and flags can enable TLS later.
	if known && (applies(name, set) || strings.HasPrefix(name, "ssl.")) {
		return CheckValue(name, value)
	}
	return nil
}

// hasNoBreakSeparator reports whether a JAAS line has a non-breaking space outside its values.
func hasNoBreakSeparator(line string) bool {
	const space = "\u00a0"
	login, err := jaas.Parse(line)
	if err == nil {
		line = login.Module + strings.Join(slices.Sorted(maps.Keys(login.Options)), "")
	}
	return strings.Contains(line, space)
}

// applies reports whether the security protocol of a client uses a property.
func applies(name string, set map[string]string) bool {
	protocol := strings.ToUpper(set["security.protocol"])
	switch {
	case strings.HasPrefix(name, "ssl."):
		return strings.HasSuffix(protocol, "SSL")
	case strings.HasPrefix(name, "sasl."):
		return strings.HasPrefix(protocol, "SASL_")
	}
	return strings.HasPrefix(name, "security.")
}

// Unknown returns the sorted names that look like security properties of a client's protocol, but
// that Kafka does not know either. They deserve only a warning, because files that work with Kafka's
// clients contain such names.
func Unknown(set map[string]string) (names []string) {
	for _, name := range slices.Sorted(maps.Keys(set)) {
		_, known := Client(name)
		if !known && !serverOnly(name) && set[name] != "" && applies(name, set) {
			names = append(names, name)
		}
	}
	return names
}

// hasOnlyClientPrefix reports whether a property asks for protection under a prefix that clients ignore.
func hasOnlyClientPrefix(name string, set map[string]string) bool {
	prefix, rest, _ := strings.Cut(name, ".")
	isPrefixed := rest == "security.protocol" && slices.Contains([]string{"admin", "consumer", "producer"}, prefix)
	return isPrefixed && set[rest] == "" && set[name] != "" && !strings.EqualFold(set[name], "PLAINTEXT")
}
