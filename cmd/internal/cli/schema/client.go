package schema

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/moldau/moldau/internal/clikit"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
)

// registryClient is a client for the Schema Registry REST API.
type registryClient struct {
	http *http.Client
	url  *url.URL
}

// RegistryFlag adds --registry to a command. The value is empty if neither the flag nor
// MOLDAU_REGISTRY is set.
func RegistryFlag(a *clikit.App, c *cobra.Command, to *string) {
	clikit.RegistryFlag().Register(a, c, to, "the Schema Registry")
}

func newRegistryClient(a *clikit.App, address string) (*registryClient, error) {
	u, client, err := clikit.RegistryFlag().Client(a, address, a.Timeout)
	if err != nil {
		return nil, err
	}
	return &registryClient{url: u, http: client}, nil
}

// records returns a serde.Registry that encodes and decodes records with this registry's schemas.
func (r *registryClient) records() (*serde.Registry, error) {
	return serde.NewRegistry(serde.Config{URL: r.url.String(), HTTP: r.http})
}

// call sends a request and decodes the response into result, which may be nil. It escapes each
// element of path.
func (r *registryClient) call(method string, path []string, query url.Values, body, result any) error {
	var in io.Reader
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return err
		}
		in = bytes.NewReader(text)
	}
	for i := range path {
		path[i] = url.PathEscape(path[i])
	}
	target := r.url
	req, err := http.NewRequest(method, target.String()+"/"+strings.Join(path, "/")+"?"+query.Encode(), in)
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/vnd.schemaregistry.v1+json")
	resp, err := r.http.Do(req)
	if err != nil {
		return clikit.Unreachable("the registry", target, err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	switch {
	case err != nil:
		return fmt.Errorf("read the registry's response: %w", err)
	case resp.StatusCode >= http.StatusBadRequest:
		failure := &serde.Error{Status: resp.StatusCode}
		if json.Unmarshal(text, failure) != nil || failure.Message == "" {
			return fmt.Errorf("%s returned %s: is it a Schema Registry?", target.String(), resp.Status)
		}
		return failure
	case result == nil:
		return nil
	}
	if err := json.Unmarshal(text, result); err != nil {
		return fmt.Errorf("%s is not a Schema Registry: %w", target.String(), err)
	}
	return nil
}

// Error codes of the Schema Registry.
const (
	noSubject = 40401
	noSchema  = 40403
	noLevel   = 40408 // the subject has no compatibility level of its own
	noMode    = 40409 // the subject has no mode of its own
)

// errorCode returns the code of a Schema Registry error, or 0 for any other error.
func errorCode(err error) int {
	var failure *serde.Error
	if errors.As(err, &failure) {
		return failure.Code
	}
	return 0
}

// schemaText is the body of a request that registers or checks a schema.
type schemaText struct {
	Schema     string             `json:"schema"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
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
func (f *schemaFile) read(a *clikit.App, name string) (*schemaText, error) {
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
	decoded, err := properties.Decode(text)
	if err != nil {
		return nil, fmt.Errorf("%s %w", name, err)
	}
	if strings.TrimSpace(decoded) == "" { // a registry would treat an empty schema as the previous version's text
		return nil, fmt.Errorf("%s is empty: expected a schema", name)
	}
	if bad := slices.IndexFunc(strings.Split(decoded, "\n"), func(line string) bool { return !utf8.ValidString(line) }); bad >= 0 {
		return nil, fmt.Errorf("line %d of %s is not UTF-8: save the schema as UTF-8", bad+1, name)
	}
	out := &schemaText{Schema: decoded, Type: schema.Type(strings.ToUpper(f.kind))}
	if f.kind == "" {
		byExtension := map[string]schema.Type{".json": schema.JSON, ".proto": schema.Protobuf}
		out.Type = cmp.Or(byExtension[strings.ToLower(filepath.Ext(name))], schema.Avro)
	} else if out.Type != schema.Avro && out.Type != schema.JSON && out.Type != schema.Protobuf {
		return nil, clikit.Usagef("invalid value %q for --type: must be avro, json or protobuf", f.kind)
	}
	for _, given := range f.references {
		name, target, ok := strings.Cut(given, "=")
		if !ok {
			return nil, clikit.Usagef("invalid value %q for --ref: must be name=subject:version", given)
		}
		subject, version, err := subjectVersion(target)
		if err != nil {
			return nil, err
		}
		out.References = append(out.References, schema.Reference{Name: name, Subject: subject, Version: version})
	}
	return out, nil
}
