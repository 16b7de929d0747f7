package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient/oauthtoken"
)

// catalogPrefix starts the properties that configure the catalog and its storage.
const catalogPrefix = "iceberg.catalog."

// catalog is a client of a REST catalog.
type catalog struct {
	client *hosted.Client
	header http.Header
	base   string // the URL up to /namespaces
	region string // the signing region, or ""
	// settings holds the properties without catalogPrefix, merged with the catalog's own.
	settings map[string]string
	// tableToken is set by forTable, because the response to a commit does not repeat the token.
	tableToken string
	isBuiltin  bool
}

// withPrefix returns the properties that start with a prefix, without that prefix.
func withPrefix(values map[string]string, prefix string) map[string]string {
	out := map[string]string{}
	for name, value := range values { //det:ok builds a map
		if rest, ok := strings.CutPrefix(name, prefix); ok && value != "" {
			out[rest] = value
		}
	}
	return out
}

// openCatalog requests the catalog's configuration.
func openCatalog(ctx context.Context, config *sdk.Config, now func() time.Time) (*catalog, error) {
	own := withPrefix(config.Map(), catalogPrefix)
	c := &catalog{client: hosted.NewClient("the Iceberg catalog", config.Millis("iceberg.request.timeout.ms")), header: http.Header{}, settings: map[string]string{}}
	c.client.Explain = explain
	for name, value := range withPrefix(own, "header.") { //det:ok builds a map
		c.header.Set(name, value)
	}
	if signs(config) {
		s, err := newSigner(ctx, own, now)
		if err != nil {
			return nil, err
		}
		c.client.Sign = s.sign
		c.region = s.region
	}
	c.authenticate(own, now)
	uri, query := strings.TrimRight(own["uri"], "/"), ""
	if own["warehouse"] != "" {
		query = "?warehouse=" + url.QueryEscape(own["warehouse"])
	}
	var response struct{ Defaults, Overrides map[string]string }
	err := c.client.JSON(ctx, hosted.Request{Method: http.MethodGet, URL: uri + "/v1/config" + query, Header: c.header}, &response)
	if err == nil && response.Defaults == nil && response.Overrides == nil {
		err = errUnexpected()
	}
	if err != nil {
		c.client.Close()
		return nil, err
	}
	for _, settings := range []map[string]string{response.Defaults, own, response.Overrides} {
		maps.Copy(c.settings, settings)
	}
	if sameOrigin(response.Overrides["uri"], uri) { // credentials go only to the configured server
		uri = strings.TrimRight(response.Overrides["uri"], "/")
	}
	c.base = strings.TrimRight(uri+"/v1/"+strings.Trim(c.settings["prefix"], "/"), "/")
	return c, nil
}

func sameOrigin(a, b string) bool {
	first, err1 := url.Parse(a)
	second, err2 := url.Parse(b)
	return err1 == nil && err2 == nil && first.Scheme == second.Scheme && strings.EqualFold(first.Host, second.Host)
}

func errUnexpected() error {
	return sdk.Retriable(errors.New("the response is not from an Iceberg REST catalog: check iceberg.catalog.uri"))
}

func explain(body []byte) (code, message string) {
	var response struct {
		Error   struct{ Type, Message string }
		Message string // from AWS
	}
	_ = json.Unmarshal(body, &response) // the error then quotes the body
	// After a wrong signature, AWS quotes the request with its tokens.
	message, _, _ = strings.Cut(cmp.Or(response.Error.Message, response.Message), "The Canonical String")
	return response.Error.Type, message
}

// authenticate configures OAuth client credentials or a fixed bearer token.
func (c *catalog) authenticate(own map[string]string, now func() time.Time) {
	if own["credential"] == "" {
		if own["token"] != "" {
			c.header.Set("Authorization", "Bearer "+own["token"])
		}
		return
	}
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {cmp.Or(own["scope"], "catalog")}, "client_secret": {own["credential"]}}
	if id, secret, ok := strings.Cut(own["credential"], ":"); ok {
		form["client_id"], form["client_secret"] = []string{id}, []string{secret}
	}
	request := oauthtoken.Request{URL: own["oauth2-server-uri"], Form: form}
	if request.URL == "" {
		request.URL, request.Header = strings.TrimRight(own["uri"], "/")+"/v1/oauth/tokens", c.header
	}
	c.client.Token = oauthtoken.NewCache(now, c.client.Fetch(request))
}

// escape encodes a path segment for servers that decode + as a space, and for servers that do not.
func escape(segment string) string { return strings.ReplaceAll(url.QueryEscape(segment), "+", "%20") }

func (c *catalog) namespaceURL(namespace []string) string {
	levels := make([]string, len(namespace))
	for i, level := range namespace {
		levels[i] = escape(level)
	}
	return c.base + "/namespaces/" + strings.Join(levels, cmp.Or(c.settings["namespace-separator"], "%1F"))
}

func (c *catalog) tableURL(name tableName) string {
	namespace, table := name.split()
	return c.namespaceURL(namespace) + "/tables/" + escape(table)
}

// call sends a request whose response describes a table.
func (c *catalog) call(ctx context.Context, method, url string, body any) (*loaded, error) {
	t := &loaded{}
	if err := c.client.JSON(ctx, hosted.Request{Method: method, URL: url, Header: c.header, Body: body}, t); err != nil {
		return nil, err
	}
	if t.Metadata.UUID == "" {
		return nil, errUnexpected()
	}
	t.Metadata.isBuiltin = c.isBuiltin
	t.Metadata.token = cmp.Or(t.Config["token"], c.tableToken)
	return t, nil
}

// forTable returns a catalog that authenticates with the token of a table, if the table has one.
func (c *catalog) forTable(m *metadata) *catalog {
	if m.token == "" || c.client.Sign != nil {
		return c
	}
	client := *c.client
	client.Token = nil
	scoped := *c
	scoped.client = &client
	scoped.tableToken = m.token
	scoped.header = c.header.Clone()
	scoped.header.Set("Authorization", "Bearer "+m.token)
	return &scoped
}

func hasStatus(err error, statuses ...int) bool {
	return slices.Contains(statuses, hosted.AsError(err).Status)
}

// errNoTable reports that the catalog does not have a table.
var errNoTable = errors.New("the table does not exist: create it, or set iceberg.tables.auto-create-enabled=true")

// load returns a table with the snapshots that a branch or a tag names.
func (c *catalog) load(ctx context.Context, name tableName) (*loaded, error) {
	return c.loadSnapshots(ctx, name, "refs")
}

// loadSnapshots returns a table. snapshots is refs or all.
func (c *catalog) loadSnapshots(ctx context.Context, name tableName, snapshots string) (*loaded, error) {
	t, err := c.call(ctx, http.MethodGet, c.tableURL(name)+"?snapshots="+snapshots, nil)
	if hasStatus(err, http.StatusNotFound) && hosted.AsError(err).Code != "" { // the error of a proxy has no type
		return nil, errNoTable
	}
	return t, err
}

// create creates a table and its namespace, unless they exist.
func (c *catalog) create(ctx context.Context, name tableName, s schema, p spec, properties map[string]string) error {
	namespace, table := name.split()
	properties["format-version"] = cmp.Or(properties["format-version"], "2")
	request := object{"name": table, "schema": s, "partition-spec": p, "properties": properties, "stage-create": false}
	err := c.postTable(ctx, name, request)
	if hasStatus(err, http.StatusNotFound) {
		for i := range namespace {
			_, err := c.client.Do(ctx, hosted.Request{Method: http.MethodPost, URL: c.base + "/namespaces", Header: c.header, Body: object{"namespace": namespace[:i+1]}})
			if err != nil && !hasStatus(err, http.StatusConflict) && i == len(namespace)-1 { // a parent may exist and deny the request
				return fmt.Errorf("cannot create the namespace: %w", err)
			}
		}
		err = c.postTable(ctx, name, request)
	}
	if hasStatus(err, http.StatusConflict) {
		return nil
	}
	return err
}

// postTable requests a new table. If the catalog requires a location, as Glue does, the table goes
// below the location of its namespace.
func (c *catalog) postTable(ctx context.Context, name tableName, request object) error {
	namespace, table := name.split()
	parent := c.namespaceURL(namespace)
	_, err := c.call(ctx, http.MethodPost, parent+"/tables", request)
	if !hasStatus(err, http.StatusBadRequest) || !strings.Contains(strings.ToLower(err.Error()), "location") {
		return err
	}
	var response struct {
		Properties struct{ Location, LocationURI string }
	}
	if err := c.client.JSON(ctx, hosted.Request{Method: http.MethodGet, URL: parent, Header: c.header}, &response); err != nil {
		return err
	}
	location := cmp.Or(response.Properties.Location, response.Properties.LocationURI)
	if location == "" {
		return fmt.Errorf("set the location of the namespace, or create the table yourself: %w", err)
	}
	request["location"] = strings.TrimRight(location, "/") + "/" + table
	_, err = c.call(ctx, http.MethodPost, parent+"/tables", request)
	return err
}

// commit applies updates atomically if the table still meets the requirements. Otherwise its error
// has the status 409.
func (c *catalog) commit(ctx context.Context, name tableName, base *metadata, requirements []object, updates ...any) (*loaded, error) {
	namespace, table := name.split()
	requirements = append(requirements, object{"type": "assert-table-uuid", "uuid": base.UUID})
	return c.forTable(base).call(ctx, http.MethodPost, c.tableURL(name), object{"identifier": object{"namespace": namespace, "name": table}, "requirements": requirements, "updates": updates})
}
