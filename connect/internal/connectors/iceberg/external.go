package iceberg

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/tables"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/service"
)

const (
	// externalPrefix starts the worker properties that describe an external catalog for the tables of topics.
	externalPrefix = tables.SettingPrefix + "catalog."
	expireSetting  = externalPrefix + "expire-snapshots-enabled"
	// sourceProperty names the cluster and the topic of a table in an external catalog, which records no owner itself.
	sourceProperty = "moldau.source"
	// snapshotProperty holds the ID and the sequence number of the task's last snapshot there. Like the positions, it
	// outlasts a rollback by another engine.
	snapshotProperty = "moldau.snapshot"
)

// externalKeys returns the sink's properties that select a catalog, by the names of the worker's properties.
func externalKeys() map[string]string {
	keys := map[string]string{expireSetting: expireKey}
	for _, k := range catalogKeys() {
		name, isOfCatalog := strings.CutPrefix(k.Name, catalogPrefix)
		if isOfCatalog && k.Group == "Catalog" && name != "warehouse" {
			keys[externalPrefix+name] = k.Name
		}
	}
	return keys
}

// ExternalSettings returns the worker properties for an external catalog, except for its URI.
func ExternalSettings() (settings []service.Setting) {
	keys := externalKeys()
	delete(keys, tables.CatalogSetting)
	for _, name := range sdk.SortedKeys(keys) {
		doc := fmt.Sprintf("The value of %s for the tables of topics in an external catalog.", keys[name])
		settings = append(settings, service.Setting{Name: name, Doc: doc})
	}
	return settings
}

// ExternalTopicSink returns the connector that writes the table of a topic to the catalog that a worker's properties
// describe. It sends no request.
func ExternalTopicSink(setting func(name string) string) (*sdk.Connector, error) {
	keys := externalKeys()
	keys[tables.WarehouseSetting] = catalogPrefix + "warehouse"
	for _, k := range storeKeys() {
		keys[settingOf(k.Name)] = k.Name
	}
	values := map[string]string{}
	for _, name := range sdk.SortedKeys(keys) {
		if setting(name) == "" {
			continue
		}
		values[keys[name]] = setting(name)
		if _, wrong := sdk.NewConfig(slices.Concat(catalogKeys(), cloudKeys(), tableKeys()), values); len(wrong) > 0 {
			return nil, fmt.Errorf("invalid value for %s: %s", name, wrong[0].Text)
		}
	}
	return topicConnector(nil, values), nil
}

// renamedError is an error that names the worker's properties instead of the sink's.
type renamedError struct{ error }

func (e renamedError) Unwrap() error { return e.error }

func (e renamedError) Error() string {
	keys := externalKeys()
	var pairs []string
	for _, name := range sdk.SortedKeys(keys) {
		pairs = append(pairs, keys[name], name)
	}
	return strings.NewReplacer(append(pairs, catalogPrefix, tables.SettingPrefix)...).Replace(e.error.Error())
}

// forWorker adapts the error of a topic's task, whose catalog and store the worker's properties configure.
func forWorker(err error) error {
	if err == nil {
		return nil
	}
	return renamedError{err}
}

// checkSource fails if a table in an external catalog holds anything but the task's topic.
func (t *table) checkSource(m *metadata) error {
	switch want, got := t.properties[sourceProperty], m.Properties[sourceProperty]; {
	case want == "" || got == want:
		return nil
	case got == "":
		return fmt.Errorf("the catalog has another table with the name %s: rename or drop it there", t.name)
	default:
		return fmt.Errorf("the table holds an earlier topic, or that of another cluster: rename or drop %s in its "+
			"catalog; if this cluster replaces that cluster, set %s=%s in the table's properties",
			t.name, sourceProperty, want)
	}
}

// checkHistory fails if another engine has rolled the table of a topic back, which keeps its positions.
func (t *table) checkHistory(ctx context.Context, m *metadata) error {
	var written snapshot
	_, invalid := fmt.Sscan(m.Properties[snapshotProperty], &written.ID, &written.Sequence)
	head := m.Refs[mainBranch].SnapshotID
	if !t.isOfTopic || invalid != nil || (head != nil && *head == written.ID) {
		return nil
	}
	all, err := t.catalog.loadSnapshots(ctx, t.name, "all")
	if err == nil && (head == nil || all.Metadata.bypasses(mainBranch, written)) {
		return fmt.Errorf("the table was rolled back, so it lacks rows: make the snapshot %d current again, or "+
			"drop %s in its catalog to load the topic again", written.ID, t.name)
	}
	return err
}
