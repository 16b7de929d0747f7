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

// masked returns a response without its secrets, unless the caller administers the Connect cluster. It
// works on the JSON form, so that it covers every route.
func (a *api) masked(ctx context.Context, body any) (any, error) {
	administers, _ := a.access.Administers(ctx) // a change is complete, so a failure only masks its response
	if administers {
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
	return a.masker().mask("", tree), err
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
		case redact.IsSecretName(name), slices.Contains(m.passwords, name):
			return redact.Mask
		case slices.Contains(headerProperties, name) && strings.Contains(v, ":"):
			first, _, _ := strings.Cut(v, ":")
			return first + ":" + redact.Mask
		case name != "" && name != "name" && name != "connector" && name != "documentation":
			return redact.Text(v)
		}
	}
	return value
}
