package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/client/clikit"
	"github.com/moldau/moldau/internal/codec/textfile"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// RegistryFlag adds --registry to a command. The value is empty if neither the flag nor
// MOLDAU_REGISTRY is set.
func RegistryFlag(a *clikit.App, c *cobra.Command, to *string) {
	clikit.RegistryFlag().Register(a, c, to, "the Schema Registry")
}

// newSerde returns a serde.Registry that encodes and decodes records with a registry's schemas.
func newSerde(a *clikit.App, address string, ignoreRules bool) (*serde.Registry, error) {
	r, err := a.RegistryClient(address)
	if err != nil {
		return nil, err
	}
	return serde.NewRegistry(serde.Config{URL: r.URL, HTTP: r.HTTP, IgnoreRules: ignoreRules})
}

// schemaFile holds the flags that control how a schema file is read.
type schemaFile struct {
	kind       string
	references []string
}

func (f *schemaFile) flags(c *cobra.Command) {
	c.Flags().StringVarP(&f.kind, "type", "t", "", "schema type: avro, json or protobuf; by default derived from the extension .avsc, .json or .proto")
	c.Flags().StringArrayVar(&f.references, "ref", nil, "schema reference, as name=subject:version (repeatable)")
}

// read reads a schema from a file, or from the standard input if name is "-".
func (f *schemaFile) read(a *clikit.App, name string) (*registryclient.Schema, error) {
	var text []byte
	var err error
	if name == "-" {
		name = "standard input"
		text, err = io.ReadAll(a.In)
	} else {
		text, err = os.ReadFile(name)
	}
	if err != nil {
		return nil, fmt.Errorf("read the schema: %w", err)
	}
	decoded, err := textfile.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	if strings.TrimSpace(decoded) == "" { // a registry would treat an empty schema as the previous version's text
		return nil, fmt.Errorf("%s is empty: expected a schema", name)
	}
	kind := schema.Type(strings.ToUpper(f.kind))
	if f.kind == "" {
		byExtension := map[string]schema.Type{".json": schema.JSON, ".proto": schema.Protobuf}
		kind = cmp.Or(byExtension[strings.ToLower(filepath.Ext(name))], schema.Avro)
		if kind == schema.JSON && isAvroOnly(decoded) {
			return nil, fmt.Errorf("%s is an Avro schema, but .json selects JSON Schema: rename the file to .avsc, or use moldau schema register --type avro", name)
		}
	} else if kind != schema.Avro && kind != schema.JSON && kind != schema.Protobuf {
		return nil, clikit.Usagef("invalid value %q for --type: must be avro, json or protobuf", f.kind)
	}
	out := &registryclient.Schema{Schema: decoded, Type: string(kind)}
	for _, given := range f.references {
		name, target, ok := strings.Cut(given, "=")
		if !ok {
			return nil, clikit.Usagef("invalid value %q for --ref: must be name=subject:version", given)
		}
		subject, version, err := subjectVersion(target)
		if err != nil {
			return nil, err
		}
		out.References = append(out.References, registryclient.Reference{Name: name, Subject: subject, Version: version})
	}
	return out, nil
}

// isAvroOnly reports whether a schema has a type that Avro defines and JSON Schema does not.
func isAvroOnly(text string) bool {
	var top struct {
		Type string `json:"type"`
	}
	return json.Unmarshal([]byte(text), &top) == nil && slices.Contains([]string{"record", "enum", "fixed", "map"}, top.Type)
}
