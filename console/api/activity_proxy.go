package api

import (
	"bytes"
	"cmp"
	"io"
	"net/http"
	"net/url"
	"path"
	"strings"

	"github.com/moldau/moldau/internal/httpclient/connectclient"
	"github.com/moldau/moldau/internal/service"
)

// proxiedChanges describes the requests to other services. The first * is the name of the resource.
var proxiedChanges = [...]struct{ pattern, did string }{
	{"PUT connect/connectors/*/config", "set the configuration of connector"},
	{"PATCH connect/connectors/*/config", "changed the configuration of connector"},
	{"DELETE connect/connectors/*", "deleted connector"},
	{"PUT connect/connectors/*/pause", "paused connector"},
	{"PUT connect/connectors/*/resume", "resumed connector"},
	{"PUT connect/connectors/*/stop", "stopped connector"},
	{"POST connect/connectors/*/restart", "restarted connector"},
	{"PATCH connect/connectors/*/offsets", "changed the offsets of connector"},
	{"DELETE connect/connectors/*/offsets", "reset the offsets of connector"},
	{"POST registry/subjects/*/versions", "registered a schema for subject"},
	{"DELETE registry/subjects/*", "deleted subject"},
	{"PUT registry/config/*", "changed the configuration of subject"},
}

// describeProxied returns the activity log's words for a request to the service at a path prefix.
// Call it before the request is forwarded.
func describeProxied(r *http.Request, below, of string) (did, what string, err error) {
	parts := strings.Split(strings.TrimSuffix(r.URL.EscapedPath(), "/"), "/")[4:] // after /api/clusters/NAME
	line := r.Method + " " + strings.Join(parts, "/")
	if line == "POST connect/connectors" {
		what, err = peekConnectorName(r)
		return "created connector", what, err
	}
	for _, c := range proxiedChanges {
		if same, _ := path.Match(c.pattern, line); same { // the patterns are valid
			what, _ = url.PathUnescape(parts[2]) // EscapedPath returns a valid encoding
			return c.did, what, nil
		}
	}
	_, what, _ = strings.Cut(r.URL.Path, below)
	return "changed " + of + " (" + r.Method + ")", what, nil
}

// peekConnectorName returns the name that the worker finds in a connector definition, and leaves the body readable.
func peekConnectorName(r *http.Request) (string, error) {
	data, err := service.ReadJSON(r)
	if err != nil {
		return "", err
	}
	r.Body = io.NopCloser(bytes.NewReader(data))
	var definition connectclient.Definition
	_ = service.DecodeBody(data, &definition, service.FirstValue) // the worker reports an invalid body
	const nameBytesMax = 1000
	name := definition.ConnectorName()
	return cmp.Or(name[:min(len(name), nameBytesMax)], "(no name)"), nil
}
