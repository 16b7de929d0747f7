package clikit

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/moldau/moldau/internal/codec/textfile"
)

// Context is a named cluster, with its credentials and the addresses of its services. Its fields
// are named after the global flags.
type Context struct {
	Brokers         string `json:"brokers"`
	CommandConfig   string `json:"command-config,omitempty"`
	User            string `json:"user,omitempty"`
	Password        string `json:"password,omitempty"`
	PasswordFile    string `json:"password-file,omitempty"`
	Mechanism       string `json:"sasl-mechanism,omitempty"`
	Keytab          string `json:"keytab,omitempty"`
	KerberosService string `json:"kerberos-service,omitempty"`
	TLS             bool   `json:"tls,omitempty"`
	CAFile          string `json:"tls-ca,omitempty"`
	// Services maps the name of a ServiceFlag to a URL.
	Services map[string]string `json:"services,omitempty"`
}

// ContextFile holds a user's contexts.
type ContextFile struct {
	Path     string             `json:"-"` // empty if the user has no home directory
	Current  string             `json:"current,omitempty"`
	Contexts map[string]Context `json:"contexts"`
}

// contextFileBytesMax limits the size of the file.
const contextFileBytesMax = 1 << 20

// ReadContexts returns the user's contexts. A missing file has none.
func (a *App) ReadContexts() (*ContextFile, error) {
	f := &ContextFile{Path: a.contextsPath()}
	// Any error counts as a missing file, because a process may have the HOME of another user.
	if _, err := os.Stat(f.Path); err != nil {
		f.Contexts = map[string]Context{}
		return f, nil
	}
	file, err := os.Open(f.Path)
	if err == nil {
		defer file.Close()
		err = f.decode(file)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the contexts in %s: %w", f.Path, err)
	}
	if f.Contexts == nil {
		f.Contexts = map[string]Context{}
	}
	return f, nil
}

func (a *App) contextsPath() string {
	if path := a.Getenv("MOLDAU_CONTEXTS_FILE"); path != "" {
		return path
	}
	if dir := a.Getenv("XDG_CONFIG_HOME"); dir != "" {
		return filepath.Join(dir, "moldau", "contexts.json")
	}
	if home := a.Getenv("HOME"); home != "" {
		return filepath.Join(home, ".config", "moldau", "contexts.json")
	}
	return ""
}

func (f *ContextFile) decode(in io.Reader) error {
	raw, err := io.ReadAll(io.LimitReader(in, contextFileBytesMax+1))
	if err != nil {
		return err
	}
	if len(raw) > contextFileBytesMax {
		return errors.New("the file is larger than 1 MiB")
	}
	decoded, err := textfile.Decode(raw)
	if err != nil || strings.TrimSpace(decoded) == "" {
		return err
	}
	text := []byte(decoded)
	if invalid := (*json.SyntaxError)(nil); errors.As(json.Unmarshal(text, new(any)), &invalid) {
		return fmt.Errorf("line %d: %w", 1+bytes.Count(text[:invalid.Offset], []byte("\n")), invalid)
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields() // a misspelled "tls" must not disable TLS
	return d.Decode(f)
}

// Find returns a context, or an error that lists the existing ones.
func (f *ContextFile) Find(name string) (Context, error) {
	c, ok := f.Contexts[name]
	switch {
	case ok:
		return c, nil
	case len(f.Contexts) == 0:
		return c, fmt.Errorf("context %q does not exist: create it with 'moldau context add'", name)
	}
	return c, fmt.Errorf("context %q does not exist: the contexts are %s", name, strings.Join(SortedKeys(f.Contexts), ", "))
}

// Save replaces the file atomically. Only its owner can read it, because it may hold passwords.
func (f *ContextFile) Save() error {
	if f.Path == "" {
		return errors.New("cannot save contexts without a home directory: set HOME or MOLDAU_CONTEXTS_FILE")
	}
	path := f.Path
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	text, err := json.MarshalIndent(f, "", "  ")
	if err = errors.Join(err, os.MkdirAll(filepath.Dir(path), 0o700)); err != nil {
		return fmt.Errorf("cannot save the contexts: %w", err)
	}
	temporary, err := os.CreateTemp(filepath.Dir(path), ".contexts")
	if err != nil {
		return fmt.Errorf("cannot save the contexts: %w", err)
	}
	defer os.Remove(temporary.Name())
	_, err = temporary.Write(append(text, '\n'))
	// The contents must be durable before the rename, or a power loss could leave an empty file.
	if err = errors.Join(err, temporary.Sync(), temporary.Close()); err == nil {
		err = os.Rename(temporary.Name(), path)
	}
	if err != nil {
		return fmt.Errorf("cannot save the contexts: %w", err)
	}
	return nil
}
