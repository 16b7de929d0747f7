package worker

import (
	"bytes"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/java/properties"
)

// Secrets resolves ${file:path:key}, ${dir:path:key} and ${env:NAME} references in configurations.
// References are resolved when a task starts. The values are never stored or displayed.
type Secrets struct {
	ReadFile func(name string) ([]byte, error)
	Getenv   func(name string) (string, bool)
	// Files limits the files that properties name, and Referenced limits those of references.
	Files, Referenced sdk.Files
	// CheckVariable returns an error if references may not read a variable. If it is nil, they may read all.
	CheckVariable func(name string) error
	// Declared resolves references with the providers that the worker declares. If it is nil, the
	// providers are file, dir and env.
	Declared func(provider, path, key string) (string, error)
	// HostIdentity is the value of sdk.Host.Identity.
	HostIdentity bool
}

// plan compiles a resolved configuration, and tells the connector what it may use of the host.
func (w *Worker) plan(resolved map[string]string) (*Plan, []sdk.Problem) {
	p, wrong := NewPlan(w.Connectors, w.Converters, resolved)
	if p != nil && w.Secrets != nil {
		p.Own.Host = sdk.Host{Files: w.Secrets.Files, ReadFile: w.Secrets.ReadAllowed, Identity: w.Secrets.HostIdentity}
		wrong = append(wrong, p.pathProblems()...)
	}
	return p, wrong
}

var reference = regexp.MustCompile(`\$\{([a-zA-Z]+):([^}:]*)(?::([^}]*))?\}`)

// Resolve returns a copy of a configuration with all references replaced. It also returns the
// substituted values, except for environment variables that only identify a server.
func (s *Secrets) Resolve(values map[string]string) (resolved map[string]string, secrets []string, err error) {
	out := make(map[string]string, len(values))
	var failed error
	for name, value := range values { //det:ok the result is a map, and any error will do
		var variables []string
		out[name] = reference.ReplaceAllStringFunc(value, func(text string) string {
			m := reference.FindStringSubmatch(text)
			found, err := s.find(m[1], m[2], m[3])
			if err != nil {
				failed = fmt.Errorf("%s: %s: %w", name, text, err)
			}
			if strings.EqualFold(m[1], "env") {
				variables = append(variables, found)
			} else {
				secrets = append(secrets, found)
			}
			return found
		})
		if !isAddressOrUser(name, out[name]) {
			secrets = append(secrets, variables...)
		}
	}
	return out, secrets, failed
}

func (s *Secrets) find(provider, path, key string) (string, error) {
	if s.Declared != nil {
		if key == "" { // ${provider:key}
			path, key = "", path
		}
		return s.Declared(provider, path, key)
	}
	switch strings.ToLower(provider) {
	case "env":
		if key != "" {
			path = key // ${env::NAME} is Kafka's form
		}
		if s.CheckVariable != nil {
			if err := s.CheckVariable(path); err != nil {
				return "", err
			}
		}
		value, ok := s.Getenv(path)
		if !ok {
			return "", fmt.Errorf("the environment variable %s is not set on the worker", path)
		}
		return value, nil
	case "dir", "directory":
		if strings.ContainsAny(key, `/\`) || key == "" || key == ".." {
			return "", fmt.Errorf("%q is not a valid file name within a directory", key)
		}
		text, err := s.ReadAllowed(filepath.Join(path, key))
		if err != nil {
			return "", err
		}
		value, err := textfile.Decode(text)
		if err != nil {
			return "", fmt.Errorf("%s: %w", filepath.Join(path, key), err)
		}
		return strings.TrimSuffix(strings.TrimSuffix(value, "\n"), "\r"), nil
	case "file":
		text, err := s.ReadAllowed(path)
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
		for i := len(all) - 1; i >= 0; i-- {
			if all[i].Name == key {
				return all[i].Value, nil
			}
		}
		return "", fmt.Errorf("%s has no key %q", path, key)
	}
	return "", fmt.Errorf("unknown config provider %s: must be file, dir or env", provider)
}

// ReadAllowed reads a file if Referenced allows it.
func (s *Secrets) ReadAllowed(name string) ([]byte, error) {
	if s.Referenced.Limited() {
		return s.Referenced.ReadFile(name)
	}
	return s.ReadFile(filepath.Clean(name))
}
