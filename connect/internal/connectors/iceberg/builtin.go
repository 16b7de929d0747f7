package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/connectors/internal/hosted"
	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/security/privatedir"
	"github.com/moldau/moldau/internal/service"
)

// Builtin is the built-in catalog of a worker. A connector without a catalog URI writes to it.
type Builtin struct {
	Warehouse *Warehouse
	// Transport returns the catalog's REST API for a connector.
	Transport func(connector string) http.RoundTripper
	// Has reports whether the table with a UUID exists, without a request. Only TopicSink needs it.
	Has func(uuid string) bool
}

// Warehouse is the directory of the built-in catalog. It implements tables.Store.
type Warehouse struct {
	// Location has no final slash.
	Location string
	config   *sdk.Config // the sink's properties for the store, with the worker's values
	storage  *storage
}

// storeKeys returns the sink's properties that configure an object store.
func storeKeys() []sdk.Key {
	keys := slices.Concat(catalogKeys(), cloudKeys())
	return slices.DeleteFunc(keys, func(k sdk.Key) bool { return k.Group == "Catalog" })
}

func settingOf(key string) string {
	return tables.SettingPrefix + strings.TrimPrefix(key, catalogPrefix)
}

// WarehouseSettings returns the worker properties for the object store of the warehouse.
func WarehouseSettings() (settings []service.Setting) {
	for _, k := range storeKeys() {
		doc := fmt.Sprintf("The value of %s for the warehouse of the built-in catalog.", k.Name)
		settings = append(settings, service.Setting{Name: settingOf(k.Name), OneOf: k.OneOf, Doc: doc})
	}
	return settings
}

// OpenWarehouse returns the warehouse that a worker's properties describe. It creates a local directory,
// but sends no request to an object store.
func OpenWarehouse(setting func(name string) string) (*Warehouse, error) {
	location := strings.TrimRight(setting(tables.WarehouseSetting), "/")
	if directory, isLocal := localPath(location); isLocal {
		location = "file://" + directory
	}
	if !isPlainLocation(location) {
		return nil, fmt.Errorf("invalid value for %s: must be an absolute path or a URL such as s3://BUCKET/PATH, "+
			"without ?, # or %%", tables.WarehouseSetting)
	}
	values := map[string]string{catalogPrefix + "warehouse": location}
	for _, k := range storeKeys() {
		if value := setting(settingOf(k.Name)); value != "" {
			values[k.Name] = value
		}
	}
	config, wrong := sdk.NewConfig(slices.Concat(catalogKeys(), cloudKeys()), values)
	if len(wrong) > 0 {
		return nil, fmt.Errorf("invalid value for %s: %s", settingOf(wrong[0].Key), wrong[0].Text)
	}
	config.Host.Identity = true // the worker's operator has chosen the store
	w := &Warehouse{Location: location, config: config}
	w.storage = newStorage(config, &catalog{settings: withPrefix(values, catalogPrefix)})
	if _, err := w.storage.resolve(location + "/"); err != nil {
		return nil, fmt.Errorf("invalid value for %s: %w", tables.WarehouseSetting, err)
	}
	if w.storage.localRoot != "" {
		if err := privatedir.Create(w.storage.localRoot); err != nil {
			return nil, fmt.Errorf("cannot create the directory of %s: %w", tables.WarehouseSetting, err)
		}
	}
	return w, nil
}

// isPlainLocation reports whether all readers understand a location in the same way.
func isPlainLocation(location string) bool {
	u, err := url.Parse(location)
	if err != nil || u.Scheme == "" || strings.ContainsAny(location, "?#%") {
		return false
	}
	_, hasPassword := u.User.Password()
	return !hasPassword && (u.Path == "" || u.Path == path.Clean(u.Path))
}

// ClientDefaults returns the properties that tell readers where the store is.
func (w *Warehouse) ClientDefaults() map[string]string {
	defaults := map[string]string{}
	for _, name := range []string{"client.region", "s3.endpoint", "s3.path-style-access", "gcs.service.host"} {
		if value := w.config.Map()[catalogPrefix+name]; value != "" && !strings.Contains(value, "@") {
			defaults[name] = value
		}
	}
	return defaults
}

// Put implements tables.Store.
func (w *Warehouse) Put(ctx context.Context, location string, data []byte) error {
	return w.storage.put(ctx, &loaded{}, location, data)
}

// Get implements tables.Store.
func (w *Warehouse) Get(ctx context.Context, location string) ([]byte, error) {
	return w.storage.get(ctx, &loaded{}, location)
}

// List implements tables.Store.
func (w *Warehouse) List(ctx context.Context, directory string) ([]string, error) {
	return w.storage.list(ctx, &loaded{}, directory)
}

// Remove implements tables.Store.
func (w *Warehouse) Remove(ctx context.Context, locations []string) error {
	return concurrently(len(locations), func(i int) error { return w.storage.remove(ctx, &loaded{}, locations[i]) })
}

// Close closes the idle connections.
func (w *Warehouse) Close() { w.storage.close() }

// usesBuiltin reports whether a connector's properties select the built-in catalog.
func usesBuiltin(values map[string]string) bool {
	return strings.TrimSpace(values[catalogPrefix+"uri"]) == ""
}

// adapt sets the defaults for the built-in catalog, whose tables no other client can create, change or tag.
func adapt(_ string, values map[string]string) {
	if !usesBuiltin(values) {
		return
	}
	for _, key := range []string{"auto-create", "evolve-schema", "expire-snapshots"} {
		key = "iceberg.tables." + key + "-enabled"
		values[key] = cmp.Or(values[key], "true")
	}
	values[deleteFilesKey] = cmp.Or(values[deleteFilesKey], deletesPosition) // no engine could compact equality deletes
}

// checkConfig returns the problem of a connector that selects the built-in catalog. b may be nil.
func (b *Builtin) checkConfig(c *sdk.Config) []sdk.Problem {
	if !usesBuiltin(c.Map()) {
		return nil
	}
	if b == nil {
		return problem(catalogPrefix+"uri", errors.New("is required, unless the worker is in distributed mode and has "+
			tables.WarehouseSetting))
	}
	if given := sdk.SortedKeys(withPrefix(c.Map(), catalogPrefix)); len(given) > 0 {
		return problem(catalogPrefix+given[0], errors.New("requires iceberg.catalog.uri, "+
			"because the worker's properties configure the built-in catalog"))
	}
	if c.Lower(deleteFilesKey) == deletesEquality {
		return problem(deleteFilesKey, errors.New("equality requires iceberg.catalog.uri, because no other engine can "+
			"compact the tables of the built-in catalog"))
	}
	return nil
}

// connect returns the catalog and the storage of a connector. b may be nil.
func (b *Builtin) connect(ctx context.Context, t *sdk.Task) (*catalog, *storage, error) {
	if wrong := b.checkConfig(t.Config); wrong != nil {
		return nil, nil, fmt.Errorf("%s: %s", wrong[0].Key, wrong[0].Text)
	}
	if !usesBuiltin(t.Config.Map()) {
		c, err := openCatalog(ctx, t.Config, t.Now)
		if err != nil {
			return nil, nil, err
		}
		return c, newStorage(t.Config, c), nil
	}
	timeout := t.Config.Millis("iceberg.request.timeout.ms")
	c := &catalog{base: "http://builtin/v1", settings: b.Warehouse.storage.catalog.settings, isBuiltin: true}
	c.client = hosted.NewClient("the built-in catalog", timeout).WithTransport(b.Transport(t.Connector))
	c.client.Explain = explain
	s := newStorage(b.Warehouse.config, c)
	s.timeout = timeout
	return c, s, nil
}
