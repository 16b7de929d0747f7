package api

import (
	"bytes"
	"errors"
	"io"
	"maps"
	"net/http"
	"strings"

	"github.com/moldau/moldau/acl"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/security/redact"
	"github.com/moldau/moldau/internal/service"
)

// admission decodes and authorizes a request, and returns the handler for the decoded value. It runs before the
// request is forwarded, because the leader does not know a caller that has presented a certificate to this worker.
type admission func(r *http.Request) (handler, error)

// requires admits a caller who may perform an operation on the connector in the path. A path without a connector
// concerns the workers.
func (a *api) requires(op acl.Operation, h handler) admission {
	return func(r *http.Request) (handler, error) {
		return h, a.access.Require(r.Context(), op, r.PathValue("name"))
	}
}

// anyCaller admits every authenticated caller.
func anyCaller(h handler) admission {
	return func(*http.Request) (handler, error) { return h, nil }
}

// read decodes a JSON request body, and leaves the same bytes for a forwarded request.
func read(r *http.Request, into any) error {
	data, err := service.ReadJSON(r)
	if err == nil {
		r.Body = io.NopCloser(bytes.NewReader(data))
		err = service.DecodeBody(data, into, service.FirstValue)
	}
	limit, isLimit := errors.AsType[*service.LimitError](err)
	if isLimit {
		return statusError(limit.Status, "%v", err)
	}
	if err != nil {
		return statusError(http.StatusBadRequest, "invalid request body: %v", err)
	}
	return nil
}

func (a *api) admitCreate(r *http.Request) (handler, error) {
	var definition connectclient.Definition
	err := read(r, &definition)
	if err != nil {
		return nil, err
	}
	name, config := definition.ConnectorName(), definition.Config.Given()
	auditChange(r, name)
	create := func(r *http.Request) (int, any, error) { return a.create(r, name, config, definition.InitialState) }
	return create, a.authorizeConfig(r, name, config)
}

func (a *api) admitPut(r *http.Request) (handler, error) {
	var values connectclient.Values
	err := read(r, &values)
	if err != nil {
		return nil, err
	}
	config := values.Given()
	put := func(r *http.Request) (int, any, error) { return a.putConfig(r, config) }
	return put, a.authorizeConfig(r, r.PathValue("name"), config)
}

// admitPatch makes a caller who may not see the connector's secrets repeat them. That caller could otherwise send
// the stored secrets to another server.
func (a *api) admitPatch(r *http.Request) (handler, error) {
	name := r.PathValue("name")
	err := a.access.Require(r.Context(), acl.Write, name)
	if err != nil {
		return nil, err
	}
	var changes connectclient.Values
	err = read(r, &changes)
	if err != nil {
		return nil, err
	}
	patch := func(r *http.Request) (int, any, error) { return a.patchConfig(r, changes) }
	administers, err := a.access.Administers(r.Context())
	if administers || err != nil {
		return patch, err
	}
	c, err := a.connector(r)
	if err != nil {
		return nil, err
	}
	secrets := a.masker()
	for _, key := range sdk.SortedKeys(c.Config) {
		_, changed := changes[key]
		if !changed && secrets.mask(key, c.Config[key]) != c.Config[key] {
			return nil, errRepeatSecret(key)
		}
	}
	return patch, a.authorizeConfig(r, name, patched(c.Config, changes))
}

func patched(config map[string]string, changes connectclient.Values) map[string]string {
	config = maps.Clone(config)
	maps.DeleteFunc(config, func(key, _ string) bool {
		_, changed := changes[key]
		return changed
	})
	maps.Copy(config, changes.Given())
	return config
}

// admitValidation requires Write, because a validation sends secrets to the servers that the request names.
func (a *api) admitValidation(r *http.Request) (handler, error) {
	var values connectclient.Values
	err := read(r, &values)
	if err != nil {
		return nil, err
	}
	config := values.Given()
	validate := func(r *http.Request) (int, any, error) { return a.validate(r, config) }
	return validate, a.access.Require(r.Context(), acl.Write, config["name"])
}

// authorizeConfig checks that the caller may give a connector a configuration.
func (a *api) authorizeConfig(r *http.Request, name string, config map[string]string) error {
	administers, err := a.access.Administers(r.Context())
	if administers || err != nil {
		return err
	}
	err = a.access.Require(r.Context(), acl.Write, name)
	if err != nil {
		return err
	}
	for _, key := range sdk.SortedKeys(config) {
		if strings.Contains(config[key], redact.Mask) {
			return errRepeatSecret(key)
		}
	}
	return a.access.RequireTopics(r.Context(), config)
}

func errRepeatSecret(key string) error {
	return statusError(http.StatusBadRequest, "the secret in %s is hidden from you: send its real value again", key)
}
