// Package providers implements Kafka's configuration providers, which keep secrets out of
// properties files:
//
//	config.providers=file
//	config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider
//	ssl.key.password=${file:/etc/kafka/secrets.properties:key}
//
// Unlike Kafka, it reports a reference that it cannot resolve. No error contains a resolved value.
package providers

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
)

const (
	listProperty = "config.providers"
	classPackage = "org.apache.kafka.common.config.provider."
)

// Owns reports whether a property configures the providers.
func Owns(name string) bool { return name == listProperty || strings.HasPrefix(name, listProperty+".") }

// System gives providers access to files and environment variables.
type System struct {
	ReadFile  func(name string) ([]byte, error)
	LookupEnv func(name string) (string, bool)
	// CheckVariable, if not nil, returns an error for a variable that no provider may read.
	CheckVariable func(name string) error
}

// provider is one entry of config.providers.
type provider struct {
	class   string         // without the Java package
	paths   []string       // the allowed directories and files; empty allows all
	pattern *regexp.Regexp // the allowed variables; nil allows all
}

// Set holds the providers that a configuration declares.
type Set struct {
	system System
	byName map[string]provider
}

// New returns the providers that the properties declare. If a property is repeated, the last value
// applies.
func New(given []properties.Property, system System) (*Set, error) {
	values := map[string]string{}
	for _, p := range given {
		values[p.Name] = strings.TrimSpace(p.Value)
	}
	s := &Set{system: system, byName: map[string]provider{}}
	for _, name := range split(values[listProperty]) {
		prefix := listProperty + "." + name + "."
		p, parameter, err := newProvider(name, prefix, values)
		if err != nil {
			return nil, err
		}
		for _, other := range given {
			if strings.HasPrefix(other.Name, prefix+"param.") && other.Name != parameter {
				return nil, fmt.Errorf("unknown property %s: the only parameter of this provider is %s", other.Name, parameter)
			}
		}
		s.byName[name] = p
	}
	return s, nil
}

// newProvider returns a provider and the name of its parameter. The usual names imply their class.
func newProvider(name, prefix string, values map[string]string) (p provider, parameter string, err error) {
	class := values[prefix+"class"]
	if class == "" {
		class = map[string]string{"file": "FileConfigProvider", "dir": "DirectoryConfigProvider", "directory": "DirectoryConfigProvider", "env": "EnvVarConfigProvider"}[name]
	}
	switch p.class = strings.TrimPrefix(class, classPackage); p.class {
	case "FileConfigProvider", "DirectoryConfigProvider":
		parameter = prefix + "param.allowed.paths"
		p.paths = split(values[parameter])
	case "EnvVarConfigProvider":
		parameter = prefix + "param.allowlist.pattern"
		if pattern, set := values[parameter]; set {
			if p.pattern, err = regexp.Compile("^(?:" + pattern + ")$"); err != nil {
				return p, "", fmt.Errorf("invalid value for %s: %w", parameter, err)
			}
		}
	default:
		return p, "", fmt.Errorf("invalid value %q for %sclass: must be FileConfigProvider, DirectoryConfigProvider or EnvVarConfigProvider in %s", class, prefix, strings.TrimSuffix(classPackage, "."))
	}
	return p, parameter, nil
}

func split(list string) (parts []string) {
	for part := range strings.SplitSeq(list, ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

// reference matches ${provider:key} and ${provider:path:key}.
var reference = regexp.MustCompile(`\$\{([^}]*?):(?:([^}]*?):)?([^}]*?)\}`)

// Resolve returns the properties with all references to declared providers replaced. Other text
// that looks like a reference is kept, because it may be part of a password.
func Resolve(given []properties.Property, system System) ([]properties.Property, error) {
	s, err := New(given, system)
	if err != nil || len(s.byName) == 0 {
		return given, err
	}
	last := map[string]int{}
	for i, p := range given {
		last[p.Name] = i
	}
	out := slices.Clone(given)
	for i, p := range given {
		if last[p.Name] != i {
			continue // an overridden value must not cause an error
		}
		out[i].Value = reference.ReplaceAllStringFunc(p.Value, func(text string) string {
			m := reference.FindStringSubmatch(text)
			if _, declared := s.byName[m[1]]; !declared {
				return text
			}
			value, failed := s.Lookup(m[1], m[2], m[3])
			if failed != nil {
				err = errors.Join(err, fmt.Errorf("cannot resolve %s in %s: %w", text, p.Name, failed))
			}
			return value
		})
	}
	return out, err
}

// Lookup returns the value of ${name:path:key}.
func (s *Set) Lookup(name, path, key string) (string, error) {
	p, declared := s.byName[name]
	switch {
	case !declared:
		return "", fmt.Errorf("%s does not list the provider %s", listProperty, name)
	case p.class == "EnvVarConfigProvider":
		return s.variable(p, path, key)
	case path == "":
		return "", errors.New("expected ${" + name + ":PATH:KEY}")
	case p.class == "DirectoryConfigProvider":
		if strings.ContainsAny(key, `/\`) || strings.Trim(key, ".") == "" {
			return "", fmt.Errorf("%q is not the name of a file in the directory", key)
		}
		text, err := s.read(p, filepath.Join(path, key))
		if err != nil {
			return "", err
		}
		value, err := textfile.Decode(text)
		if err != nil {
			return "", fmt.Errorf("%s: %w", filepath.Join(path, key), err)
		}
		return strings.TrimRight(value, "\r\n"), nil // Kafka trims the value when it parses it
	}
	text, err := s.read(p, path)
	if err != nil {
		return "", err
	}
	all, err := properties.Parse(path, bytes.NewReader(text))
	if errors.Is(err, textfile.ErrEncoding) {
		return "", err
	}
	if err != nil {
		return "", fmt.Errorf("%s is not a valid properties file", path)
	}
	for _, found := range slices.Backward(all) {
		if found.Name == key {
			return found.Value, nil
		}
	}
	return "", fmt.Errorf("%s has no key %q", path, key)
}

// ListedPaths returns the values of all parameters allowed.paths.
func (s *Set) ListedPaths() (paths []string) {
	for _, name := range slices.Sorted(maps.Keys(s.byName)) {
		paths = append(paths, s.byName[name].paths...)
	}
	return paths
}

// ListsVariable reports whether a parameter allowlist.pattern matches a name.
func (s *Set) ListsVariable(name string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(s.byName)), func(p provider) bool {
		return p.pattern != nil && p.pattern.MatchString(name)
	})
}

func (s *Set) variable(p provider, path, name string) (string, error) {
	if path != "" {
		return "", errors.New("an environment variable has no path")
	}
	if p.pattern != nil && !p.pattern.MatchString(name) {
		return "", fmt.Errorf("the environment variable %s does not match allowlist.pattern", name)
	}
	if s.system.CheckVariable != nil {
		if err := s.system.CheckVariable(name); err != nil {
			return "", err
		}
	}
	value, set := s.system.LookupEnv(name)
	if !set {
		return "", fmt.Errorf("the environment variable %s is not set", name)
	}
	return value, nil
}

func (s *Set) read(p provider, file string) ([]byte, error) {
	file = filepath.Clean(file)
	allows := func(dir string) bool {
		rest, err := filepath.Rel(dir, file)
		return err == nil && filepath.IsLocal(rest)
	}
	if len(p.paths) > 0 && !slices.ContainsFunc(p.paths, allows) {
		return nil, fmt.Errorf("%s is outside allowed.paths", file)
	}
	return s.system.ReadFile(file)
}
