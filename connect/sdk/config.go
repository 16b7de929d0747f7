package sdk

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// KeyType is the type of a configuration property. It corresponds to ConfigDef.Type in Kafka
// Connect.
type KeyType string

// Property types. Their values are Kafka's type names.
const (
	Text     KeyType = "STRING"
	Number   KeyType = "INT"
	Long     KeyType = "LONG"
	Double   KeyType = "DOUBLE"
	Bool     KeyType = "BOOLEAN"
	List     KeyType = "LIST" // comma-separated
	Password KeyType = "PASSWORD"
	Class    KeyType = "CLASS"
)

// Key defines one configuration property of a connector. It corresponds to ConfigDef.ConfigKey in
// Kafka Connect.
type Key struct {
	Name string
	// Also lists aliases: the names that other connectors use for the same property.
	Also    []string
	Type    KeyType // default: Text
	Default string
	// Need marks the property as required. It then has no default.
	Need bool
	// MayBeEmpty allows the empty string as the value of a required property.
	MayBeEmpty bool
	OneOf      []string // the valid values of a Text property; case-insensitive
	Min        int64    // for numbers; applies only if Max is set
	Max        int64
	Doc        string // one sentence that includes the unit
	Group      string
	// Path marks a value that names a file or a directory of the worker. See Host.Files.
	Path bool
	// Check validates a value that has passed the type check. It may be nil.
	Check func(value string) error
}

// Problem is a validation error. Key is the name of the property, and Text is the message.
type Problem struct {
	Key, Text string
}

// PartitionKey returns a canonical string for a source partition. Equal partitions have equal
// strings.
func PartitionKey(partition map[string]any) string {
	text, err := json.Marshal(partition) // sorts by name
	if err != nil {
		return fmt.Sprint(partition)
	}
	return string(text)
}

// Host is what the worker's operator lets a connector use of the worker's host.
type Host struct {
	// Files opens the files that properties name. The worker has checked those of Key.Path and Connector.Paths.
	Files Files
	// ReadFile reads a file that a connection string names. If it is nil, any file may be read.
	ReadFile func(name string) ([]byte, error)
	// Identity permits the use of the host's own cloud credentials and of its metadata service.
	Identity bool
}

// Config is the validated configuration of a connector.
type Config struct {
	// Host is set by the worker.
	Host Host

	keys   []Key
	values map[string]string
}

// NewConfig validates values against the property definitions, and returns the configuration and
// any validation errors. It replaces the aliases in Key.Also with their primary names.
func NewConfig(keys []Key, values map[string]string) (*Config, []Problem) {
	c := &Config{keys: keys, values: make(map[string]string, len(values))}
	for name, value := range values { //det:ok builds a map
		c.values[name] = value
	}
	var wrong []Problem
	for i := range keys {
		k := &keys[i]
		for _, other := range k.Also {
			if v, ok := c.values[other]; ok {
				if _, both := values[k.Name]; !both {
					c.values[k.Name] = v
				}
				delete(c.values, other)
			}
		}
		v, given := c.values[k.Name]
		if trimmed := strings.TrimSpace(v); given && trimmed != "" && k.Type != Password { // trim as Kafka does, but keep a value that is only whitespace: it may be a separator
			v, c.values[k.Name] = trimmed, trimmed
		}
		if !given || k.isUnset(v) {
			if k.Type != List { // an empty list may differ from the default
				delete(c.values, k.Name)
			}
			if k.Need {
				wrong = append(wrong, Problem{k.Name, fmt.Sprintf("Missing required configuration %q which has no default value.", k.Name)})
			}
			continue
		}
		if err := k.check(v); err != nil {
			wrong = append(wrong, Problem{k.Name, err.Error()})
		}
	}
	return c, wrong
}

// isUnset reports whether a value counts as unset. Forms and templates often leave blank properties
// behind.
func (k *Key) isUnset(value string) bool {
	free := (k.Type == Text || k.Type == "" || k.Type == Password) && k.OneOf == nil
	return strings.TrimSpace(value) == "" && (!free || k.Need && !k.MayBeEmpty)
}

// check validates a value.
func (k *Key) check(value string) error {
	want, trimmed := "", strings.TrimSpace(value)
	switch k.Type {
	case Number, Long:
		n, err := strconv.ParseInt(trimmed, 10, 64)
		if err != nil || k.Type == Number && int64(int32(n)) != n {
			want = "a whole number"
		} else if k.Max > 0 && (n < k.Min || n > k.Max) {
			want = fmt.Sprintf("a number from %d to %d", k.Min, k.Max)
		}
	case Double:
		if _, err := strconv.ParseFloat(trimmed, 64); err != nil {
			want = "a number"
		}
	case Bool:
		if !strings.EqualFold(trimmed, "true") && !strings.EqualFold(trimmed, "false") {
			want = "true or false"
		}
	case Text, "":
		if k.OneOf != nil && !slices.ContainsFunc(k.OneOf, func(v string) bool { return strings.EqualFold(v, trimmed) }) {
			want = "one of " + strings.Join(k.OneOf, ", ")
		}
	}
	if want != "" {
		return fmt.Errorf("Invalid value %s for configuration %s: want %s", value, k.Name, want)
	}
	if k.Check != nil && !strings.Contains(value, "${") {
		if err := k.Check(value); err != nil {
			return fmt.Errorf("Invalid value for configuration %s: %w", k.Name, err)
		}
	}
	return nil
}

// Given reports whether a property was set explicitly.
func (c *Config) Given(name string) bool { _, ok := c.values[name]; return ok }

// Map returns the properties that were set explicitly. The caller must not modify the map.
func (c *Config) Map() map[string]string { return c.values }

// Text returns the value of a property, or its default.
func (c *Config) Text(name string) string {
	if v, ok := c.values[name]; ok {
		return v
	}
	for i := range c.keys {
		if c.keys[i].Name == name {
			return c.keys[i].Default
		}
	}
	return ""
}

// Lower returns the value of a property in lower case. Use it for properties with Key.OneOf.
func (c *Config) Lower(name string) string { return strings.ToLower(strings.TrimSpace(c.Text(name))) }

// Number returns the value of a Number or Long property.
func (c *Config) Number(name string) int64 {
	n, _ := strconv.ParseInt(strings.TrimSpace(c.Text(name)), 10, 64) // already validated
	return n
}

// Millis returns the value of a property in milliseconds as a duration.
func (c *Config) Millis(name string) time.Duration {
	return time.Duration(c.Number(name)) * time.Millisecond
}

// Bool returns the value of a Bool property.
func (c *Config) Bool(name string) bool { return c.Lower(name) == "true" }

// List returns the non-empty elements of a List property.
func (c *Config) List(name string) (parts []string) {
	for _, part := range strings.Split(c.Text(name), ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}
