package api

import (
	"bytes"
	"context"
	"encoding/json"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
)

// auditChange names the connector that a request changes in the audit log.
func auditChange(r *http.Request, connector string) {
	if strings.HasPrefix(r.URL.Path, "/admin/") {
		service.Audit(r.Context(), "Logger", r.PathValue("logger"))
		return
	}
	service.Audit(r.Context(), "Connector", connector)
}

// masked returns a response without its secrets. An administrator of the Connect cluster receives the password
// properties, as in Kafka Connect, but the secrets within URLs only on request: clients that hide the former
// display the latter. masked works on the JSON form, so that it covers every route.
func (a *api) masked(r *http.Request, body any) (any, error) {
	administers, _ := a.access.Administers(r.Context()) // a change is complete, so a failure only masks its response
	if administers && r.URL.Query().Get(connectclient.SecretsParameter) == connectclient.ShowSecrets {
		return body, nil
	}
	text, err := json.Marshal(body)
	if err != nil {
		return nil, err
	}
	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber() // offsets can exceed the precision of a float
	var tree any
	err = d.Decode(&tree)
	if err != nil || !administers {
		return a.masker().mask("", tree), err
	}
	before, _ := json.Marshal(tree) // decoded JSON has a JSON form
	after, _ := json.Marshal(masker{onlyURLs: true}.mask("", tree))
	if bytes.Equal(before, after) { // keeps Kafka Connect's order of the members
		return body, nil
	}
	return tree, nil
}

// unmasked restores the secrets in the URLs that an administrator has received masked and sends back unchanged.
// Any other caller must repeat them, because it could send them to another server.
func (a *api) unmasked(ctx context.Context, name string, config map[string]string) error {
	var stored map[string]string
	if c := a.Herder.Connector(name); c != nil {
		stored = c.Config
	}
	for _, key := range sdk.SortedKeys(config) {
		// A mask counts only in the place of a URL's secret.
		withSecret := strings.ReplaceAll(config[key], redact.Mask, "secret")
		if withSecret == config[key] || config[key] == stored[key] || redact.Value(withSecret) == withSecret {
			continue
		}
		administers, err := a.access.Administers(ctx)
		if err != nil {
			return err
		}
		if !administers || redact.Value(stored[key]) != config[key] {
			return errRepeatSecret(key)
		}
		config[key] = stored[key]
	}
	return nil
}

func (a *api) masker() (m masker) {
	for _, c := range a.Herder.Worker.Connectors {
		for _, k := range c.Config {
			if k.Type == sdk.Password {
				m.passwords = append(append(m.passwords, k.Name), k.Also...)
			}
		}
	}
	return m
}

// masker masks the secrets in decoded JSON.
type masker struct {
	passwords []string // the properties that connectors declare as passwords
	onlyURLs  bool
}

// onlyReference matches a value that is a reference to a secret, and thus not a secret.
var onlyReference = regexp.MustCompile(`^\$\{[a-zA-Z]+:[^}]*\}$`)

// headerProperties are the properties that list HTTP headers. A header of any name can carry a
// credential, so everything after the first name is masked.
var headerProperties = []string{"headers", "http.headers.additional", "http.request.headers"}

func (m masker) mask(name string, value any) any {
	switch v := value.(type) {
	case map[string]any:
		for name, member := range v { //det:ok each member is replaced independently
			v[name] = m.mask(name, member)
		}
	case []any:
		for i := range v {
			v[i] = m.mask("", v[i])
		}
	case string:
		switch {
		case v == "", onlyReference.MatchString(v):
		case name == "": // such as a message of a validation
			return redact.URLs(v)
		case name == "trace" && m.onlyURLs: // prose follows a URL at its start
			return redact.URLs(v)
		case name == "trace":
			return redact.Text(redact.URLs(v))
		case m.onlyURLs:
			return redact.Value(v)
		case redact.IsSecretName(name), slices.Contains(m.passwords, name):
			return redact.Mask
		case slices.Contains(headerProperties, name) && strings.Contains(v, ":"):
			first, _, _ := strings.Cut(v, ":")
			return first + ":" + redact.Mask
		case name != "name" && name != "connector" && name != "documentation":
			return redact.Text(redact.Value(v))
		}
	}
	return value
}
