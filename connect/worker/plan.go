package worker

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/java/properties"
	"github.com/moldau/moldau/internal/java/regex"
)

// Connectors lists the connectors that a worker can run.
type Connectors []*sdk.Connector

// Find looks up a connector by its Moldau name, its Java class name, or the simple name of that
// class.
func (all Connectors) Find(class string) (*sdk.Connector, error) {
	class = strings.TrimSpace(class)
	var names []string
	for _, c := range all {
		if c.Name == class || slices.ContainsFunc(c.Classes, func(known string) bool {
			last := known[strings.LastIndexByte(known, '.')+1:]
			return known == class || last == class || strings.TrimSuffix(last, "Connector") == class
		}) {
			return c, nil
		}
		names = append(names, c.Name)
	}
	if class == "" {
		return nil, fmt.Errorf("connector.class is missing: available connectors are %s", strings.Join(names, ", "))
	}
	return nil, fmt.Errorf("Failed to find any class that implements Connector and which name matches %s, available connectors are: %s", class, strings.Join(names, ", "))
}

// commonKeys returns the properties that every connector of the given kind has.
func commonKeys(kind sdk.Kind) []sdk.Key {
	converter := func(value string) error {
		_, err := convert.Find(value)
		return err
	}
	keys := []sdk.Key{
		{Name: "name", Need: true, Group: "Common", Doc: "The unique name of the connector."},
		{Name: "connector.class", Need: true, Group: "Common", Doc: "The connector type: a Moldau connector name or the Java class of the equivalent Kafka Connect connector."},
		{Name: "tasks.max", Type: sdk.Number, Default: "1", Min: 1, Max: 10000, Group: "Common", Doc: "The maximum number of tasks for this connector."},
		{Name: "key.converter", Type: sdk.Class, Group: "Common", Check: converter, Doc: "The converter for record keys. Defaults to the worker's key converter."},
		{Name: "value.converter", Type: sdk.Class, Group: "Common", Check: converter, Doc: "The converter for record values. Defaults to the worker's value converter."},
		{Name: "header.converter", Type: sdk.Class, Group: "Common", Check: converter, Doc: "The converter for record headers. Defaults to the worker's header converter."},
		{Name: "transforms", Type: sdk.List, Group: "Transforms", Doc: "Aliases for the transformations to apply to records, in order."},
		{Name: "predicates", Type: sdk.List, Group: "Predicates", Doc: "Aliases for the predicates used by transformations."},
		{Name: "errors.retry.timeout", Type: sdk.Long, Default: "0", Group: "Error Handling", Doc: "How long to retry a failed operation, in milliseconds. -1 retries indefinitely."},
		{Name: "errors.retry.delay.max.ms", Type: sdk.Long, Default: "60000", Min: 1, Max: 1 << 40, Group: "Error Handling", Doc: "The maximum delay between retries, in milliseconds."},
		{Name: "errors.tolerance", Default: "none", OneOf: []string{"none", "all"}, Group: "Error Handling", Doc: "Whether a record that cannot be converted or written fails the task (none) or is skipped (all)."},
		{Name: "errors.log.enable", Type: sdk.Bool, Default: "false", Group: "Error Handling", Doc: "Whether to log every failed record that is skipped. By default, each task logs up to 100 per minute."},
		{Name: "errors.log.include.messages", Type: sdk.Bool, Default: "false", Group: "Error Handling", Doc: "Accepted for compatibility. The log always includes the topic and offset of a skipped record."},
		{Name: "restart.max", Type: sdk.Number, Default: "-1", Group: "Error Handling", Doc: "The maximum number of automatic restarts of a failed task. -1 means unlimited, and 0 disables restarts. The count resets after the task has run for ten minutes."},
		{Name: "restart.delay.max.ms", Type: sdk.Long, Default: "300000", Min: 1, Max: 1 << 40, Group: "Error Handling", Doc: "The maximum delay before a restart, in milliseconds. The first delay is one second."},
	}
	if kind == sdk.Sink {
		return append(keys,
			sdk.Key{Name: "topics", Type: sdk.List, Group: "Common", Doc: "The topics to consume."},
			sdk.Key{Name: "topics.regex", Group: "Common", Check: sdk.IsRegex, Doc: "A regular expression that matches the topics to consume."},
			sdk.Key{Name: truncateEnabledKey, Type: sdk.Bool, Group: "Change Events",
				Doc: "Whether a truncate empties the destination (true) or is skipped (false). By default, a sink " +
					"applies it if the destination is a copy of that table alone, and stops otherwise."},
			sdk.Key{Name: acknowledgedKey, Type: sdk.List, Check: checkAcknowledged, Group: "Change Events",
				Doc: "The last truncate of each topic that you have applied by hand, in the form TOPIC:ID. " +
					"The sink skips the topic's truncates up to it."},
			sdk.Key{Name: missingKey, OneOf: []string{"fail", "warn"}, Group: "Error Handling",
				Doc: "How to handle records that retention or compaction removed before the sink read them. The " +
					"default is fail, except for retention if the consumer's auto.offset.reset is set."},
			sdk.Key{Name: "errors.deadletterqueue.topic.name", Group: "Error Handling", Doc: "The dead letter queue topic for skipped records."},
			sdk.Key{Name: "errors.deadletterqueue.topic.replication.factor", Type: sdk.Number, Default: "3", Group: "Error Handling", Doc: "The replication factor used to create the dead letter queue topic. It is limited to the number of brokers."},
			sdk.Key{Name: "errors.deadletterqueue.context.headers.enable", Type: sdk.Bool, Default: "false", Group: "Error Handling", Doc: "Whether to add headers with the error context to records in the dead letter queue."},
		)
	}
	return append(keys,
		sdk.Key{Name: "topic.creation.groups", Type: sdk.List, Group: "Topic Creation", Doc: "Aliases for groups of topics that are created with their own settings."},
		sdk.Key{Name: "exactly.once.support", Default: "requested", OneOf: []string{"requested", "required"}, Group: "Exactly Once Support", Doc: "Whether exactly-once delivery is required or only requested. If it is required, the connector does not run on a worker without exactly-once support."},
		sdk.Key{Name: "transaction.boundary", Default: "poll", OneOf: []string{"poll", "interval"}, Group: "Exactly Once Support", Doc: "When to commit a transaction: after each poll or at a fixed interval."},
		sdk.Key{Name: "transaction.boundary.interval.ms", Type: sdk.Long, Default: "60000", Min: 1, Max: 1 << 40, Group: "Exactly Once Support", Doc: "The commit interval for transaction.boundary=interval, in milliseconds."},
	)
}

// commonNoEffect lists the properties that concern only the JVM or request behavior that always
// applies.
var commonNoEffect = []string{"tasks.max.enforce", "config.action.reload", "schema.name.adjustment.mode", "connector.plugin.version", "key.converter.plugin.version", "value.converter.plugin.version", "header.converter.plugin.version", "task.class", "confluent.license", "confluent.topic", "confluent.topic."}

// strayKeys lists the properties that a connector's configuration often contains, but that Kafka
// Connect ignores there: worker properties, and the properties of the other kind of connector.
func strayKeys(kind sdk.Kind) []string {
	keys := []string{
		"bootstrap.servers", "group.id", "plugin.path", "rest.port", "offset.flush.interval.ms", "offset.flush.timeout.ms", "offset.storage", "offset.storage.file.filename",
		"internal.key.converter", "internal.key.converter.", "internal.value.converter", "internal.value.converter.", "topic.creation.enable", "_comment", "comment", "description",
	}
	if kind == sdk.Source {
		return append(keys, "topics", "errors.deadletterqueue.")
	}
	return append(keys, "topic.creation.")
}

// matchesAny reports whether key is in list. An entry that ends with a dot matches every key with
// that prefix.
func matchesAny(list []string, key string) bool {
	return slices.ContainsFunc(list, func(name string) bool {
		return name == key || strings.HasSuffix(name, ".") && strings.HasPrefix(key, name)
	})
}

// Plan is the validated configuration of a connector.
type Plan struct {
	Connector *sdk.Connector
	Common    *sdk.Config
	Own       *sdk.Config
	// Keys holds the property definitions that the configuration was validated against.
	Keys []sdk.Key
	// NoEffect lists the configured properties that have no effect.
	NoEffect []string

	raw       map[string]string
	defaults  map[string]string
	creation  []topicGroup
	overrides []override
}

// NewPlan validates a configuration whose secrets have been resolved. defaults holds the worker's
// converter and client settings. The plan is nil if the connector class is unknown.
func NewPlan(all Connectors, defaults, values map[string]string) (*Plan, []sdk.Problem) {
	connector, err := all.Find(values["connector.class"])
	if err != nil {
		return nil, []sdk.Problem{{Key: "connector.class", Text: err.Error()}}
	}
	p := &Plan{Connector: connector, raw: values, defaults: defaults}
	common := commonKeys(connector.Kind)
	own := slices.DeleteFunc(slices.Clone(connector.Config), func(k sdk.Key) bool { return hasKey(common, k.Name) })
	p.Keys = append(common, own...)
	mine, rest := map[string]string{}, map[string]string{}
	for name, value := range values { //det:ok the results are maps
		if hasKey(common, name) {
			mine[name] = value
		} else {
			rest[name] = value
		}
	}
	var wrong, more []sdk.Problem
	p.Common, wrong = sdk.NewConfig(common, mine)
	if connector.Kind == sdk.Sink && (p.Common.List("topics") == nil) == (p.Common.Text("topics.regex") == "") {
		wrong = append(wrong, sdk.Problem{Key: "topics", Text: "Must configure one of topics or topics.regex"})
	}
	_, more = transform.Compile(values)
	wrong = append(wrong, more...)
	wrong = append(wrong, p.converterProblems()...)
	own2 := map[string]string{}
	for _, name := range sdk.SortedKeys(rest) {
		known, problem := p.classifyKey(name, rest[name])
		switch {
		case problem != "":
			wrong = append(wrong, sdk.Problem{Key: name, Text: problem})
		case !known:
			own2[name] = rest[name]
		}
	}
	for _, name := range []string{"topics", "topics.regex", "tasks.max", "name", "exactly.once.support"} { // connectors may read these
		if v, ok := values[name]; ok {
			own2[name] = v
		}
	}
	if connector.Adapt != nil {
		connector.Adapt(values["connector.class"], own2)
	}
	p.Own, more = sdk.NewConfig(own, own2)
	return p, append(wrong, more...)
}

func hasKey(keys []sdk.Key, name string) bool {
	return slices.ContainsFunc(keys, func(k sdk.Key) bool { return k.Name == name || slices.Contains(k.Also, name) })
}

// classifyKey determines which component a property belongs to. known is true if the property is
// handled outside the connector. problem is set if nothing supports the property.
func (p *Plan) classifyKey(name, value string) (known bool, problem string) {
	switch {
	case hasKey(p.Connector.Config, name), p.Connector.Accepts != nil && p.Connector.Accepts(name):
		return false, ""
	case transform.Owns(name), converterOf(name) != "":
		return true, ""
	case matchesAny(commonNoEffect, name), matchesAny(p.Connector.NoEffect, name), matchesAny(strayKeys(p.Connector.Kind), name):
		p.NoEffect = append(p.NoEffect, name)
		return true, ""
	case strings.HasPrefix(name, "topic.creation.") && p.Connector.Kind == sdk.Source:
		return true, p.addCreation(strings.TrimPrefix(name, "topic.creation."), strings.TrimSpace(value))
	case strings.HasPrefix(name, "producer.override."), strings.HasPrefix(name, "consumer.override."), strings.HasPrefix(name, "admin.override."):
		if !p.mayOverride(name) {
			return true, "the worker's " + OverridePolicy + " does not allow " + name
		}
		return true, p.addOverride(name, strings.TrimSpace(value))
	}
	if only, ok := p.Connector.Always[name]; ok {
		if value = strings.TrimSpace(value); value == "" || strings.EqualFold(value, only) {
			return true, ""
		}
		if only != "" {
			return true, fmt.Sprintf("connector %s supports only %s=%s", p.Connector.Name, name, only)
		}
	}
	text := fmt.Sprintf("connector %s does not support the property %s", p.Connector.Name, name)
	if near := nearest(name, p.Keys); near != "" {
		text += ": did you mean " + near + "?"
	}
	return true, text
}

// nearest returns the name of a property that is spelled almost like name, or "".
func nearest(name string, keys []sdk.Key) string {
	clean := func(s string) string {
		return strings.NewReplacer(".", "", "-", "", "_", "", "s", "").Replace(strings.ToLower(s))
	}
	var names []string
	for _, k := range keys {
		if clean(k.Name) == clean(name) {
			return k.Name
		}
		names = append(names, k.Name)
	}
	return properties.Near(name, names)
}

// converterOf returns the converter that a property configures, or "".
func converterOf(name string) string {
	for _, c := range []string{"key.converter", "value.converter", "header.converter"} {
		if strings.HasPrefix(name, c+".") {
			return c
		}
	}
	return ""
}

// OwnRegistry is an entry of Config.Converters, which is set if the worker has Edges.Registry.
const OwnRegistry = "moldau.own.registry"

// converterConfig returns the class and properties of a converter. It uses the connector's
// converter if one is configured, and the worker's otherwise.
func (p *Plan) converterConfig(which string) (class string, values map[string]string) {
	from := p.raw
	own := strings.TrimSpace(from[which]) != ""
	if !own {
		from = p.defaults
	}
	values = map[string]string{}
	if from[which] == "" { // properties without a class apply to the worker's default converter
		from = map[string]string{which: map[string]string{"header.converter": "simple"}[which]}
		if from[which] == "" {
			from[which] = "json"
		}
	}
	for name, value := range from { //det:ok the result is a map
		if rest, ok := strings.CutPrefix(name, which+"."); ok {
			values[rest] = value
		}
	}
	if !own {
		changes := map[string]string{}
		for name, value := range p.raw { //det:ok the result is a map
			if rest, ok := strings.CutPrefix(name, which+"."); ok {
				changes[rest] = value
			}
		}
		values = convert.Inherit(values, changes)
	}
	if kind, err := convert.Find(from[which]); err == nil && p.defaults[OwnRegistry] != "" {
		kind.UseOwnRegistry(values)
	}
	return from[which], values
}

func (p *Plan) converterProblems() (wrong []sdk.Problem) {
	for _, which := range []string{"key.converter", "value.converter", "header.converter"} {
		class, values := p.converterConfig(which)
		kind, err := convert.Find(class)
		if err != nil {
			continue // already reported for the converter property
		}
		for _, name := range sdk.SortedKeys(values) {
			if kind.IsOthers(name) {
				p.NoEffect = append(p.NoEffect, which+"."+name)
			}
		}
		for _, problem := range kind.Check(values) {
			wrong = append(wrong, sdk.Problem{Key: which + "." + problem.Key, Text: problem.Text})
		}
	}
	return wrong
}

func (p *Plan) converter(which string, edges *Edges) (convert.Converter, error) {
	class, values := p.converterConfig(which)
	o := convert.Options{HTTP: p.registryClient(values, edges), Registry: edges.Registry}
	o.Key = which == "key.converter"
	o.Header = which == "header.converter"
	c, err := convert.New(class, values, o)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", which, err)
	}
	return c, nil
}

// registryClient returns the client for a converter's registry. A connector's author could act as the worker at any
// URL that received the worker's certificate, so only the registries in the worker's properties do.
func (p *Plan) registryClient(values map[string]string, edges *Edges) *http.Client {
	if edges.CertifiedHTTP != nil && convert.UsesWorkersRegistries(p.defaults, values) {
		return edges.CertifiedHTTP
	}
	return edges.HTTP
}

// Divide generates the task configurations of a connector. Its errors never contain secrets.
func (w *Worker) Divide(ctx context.Context, given map[string]string) ([]map[string]string, error) {
	w = w.For(given)
	resolved, secrets, err := w.Secrets.Resolve(given)
	if err != nil {
		return nil, err
	}
	plan, wrong := w.plan(resolved)
	hides := newRedactor(plan, resolved, secrets)
	if len(wrong) > 0 {
		return nil, errors.New(hides.hide(wrong[0].Key + ": " + wrong[0].Text))
	}
	tasks, err := plan.tasks(ctx, given)
	if err != nil {
		return nil, errors.New(hides.hide(err.Error()))
	}
	return tasks, nil
}

// tasks returns the task configurations, each of which is given plus the task's own properties.
// given holds the properties as written, so that secrets remain references.
func (p *Plan) tasks(ctx context.Context, given map[string]string) ([]map[string]string, error) {
	most := int(p.Common.Number("tasks.max"))
	parts := []map[string]string{nil}
	switch {
	case p.Connector.Tasks != nil:
		var err error
		if parts, err = p.Connector.Tasks(ctx, p.Own, most); err != nil {
			return nil, err
		}
		if len(parts) > most {
			return nil, fmt.Errorf("the connector generated %d tasks, but tasks.max is %d", len(parts), most)
		}
	case p.Connector.Kind == sdk.Sink:
		parts = make([]map[string]string, most)
	}
	out := make([]map[string]string, len(parts))
	for i, part := range parts {
		out[i] = maps.Clone(given)
		maps.Copy(out[i], part)
		out[i]["task.class"] = TaskClass(p.Connector)
	}
	return out, nil
}

// TaskClass returns the task class that marks task configurations generated by Moldau.
// Configurations generated by a Java worker are regenerated.
func TaskClass(c *sdk.Connector) string { return "moldau:" + c.Name }

// topicGroup holds the settings of a topic creation group.
type topicGroup struct {
	name             string
	include, exclude []regex.Matcher
	partitions       int32
	replicas         int16
	configs          map[string]string
}
