package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/java/properties"
)

// sortUnread turns each property that nothing has read into an error, a warning or an element of
// c.Rest. A property is an error if ignoring it would change which data is copied, or where to.
func (c *Config) sortUnread(r *reader) {
	var ignored []string
	for _, p := range r.given {
		if r.read[p.Name] {
			continue
		}
		name, disabled, err := c.unscoped(p.Name)
		if err == nil && !disabled {
			err = unsupported(name, strings.TrimSpace(p.Value))
		}
		if strings.HasPrefix(p.Value, "->") { // a space has ended the property's name
			err = errors.New(`remove the spaces around "->"`)
		}
		switch {
		case err != nil:
			r.errs = append(r.errs, fmt.Errorf("cannot use %s%s: %w", p.Name, place(p), err))
		case disabled || hasNoEffect(name):
			ignored = append(ignored, p.Name)
		default:
			c.Rest = append(c.Rest, p)
		}
	}
	if ignored != nil {
		c.Warnings = append(c.Warnings, "these properties have no effect here: "+strings.Join(ignored, ", "))
	}
}

// unscoped removes the prefix of a flow or a cluster. disabled is true if that flow is not enabled.
func (c *Config) unscoped(full string) (name string, disabled bool, err error) {
	var prefixes []string
	for _, source := range c.Clusters {
		prefixes = append(prefixes, source.Alias+".")
		for _, target := range c.Clusters {
			pair := source.Alias + "->" + target.Alias
			if name, ok := strings.CutPrefix(full, pair+"."); ok {
				return name, !slices.ContainsFunc(c.all, func(f *Flow) bool { return f.Name() == pair }), nil
			}
		}
	}
	if strings.Contains(full, "->") {
		return "", false, errors.New("the property clusters does not list both aliases")
	}
	return cutAny(full, prefixes...), false, nil
}

// unsupported returns an error if a property needs Java code or cannot be applied.
func unsupported(name, value string) error {
	standard := map[string]string{
		"topic.filter.class": javaPackage + "DefaultTopicFilter", "group.filter.class": javaPackage + "DefaultGroupFilter",
		"config.property.filter.class": javaPackage + "DefaultConfigPropertyFilter", "forwarding.admin.class": "org.apache.kafka.clients.admin.ForwardingAdmin",
		"key.converter": byteArrays, "value.converter": byteArrays, "header.converter": byteArrays, "transforms": "", "predicates": "",
	}
	client := clientProperty(name)
	switch want, known := standard[name]; {
	case known && value != want, client == "interceptor.classes" && value != "":
		return errors.New("classes that require Java are not supported, and records are copied unchanged")
	case client == "bootstrap.servers" || isSecurity(client):
		return fmt.Errorf("all clients of a cluster share one address and one set of security settings: set ALIAS.%s", client)
	case name == "source.cluster.alias", name == "target.cluster.alias":
		return errors.New("the property clusters defines the aliases")
	}
	if near := properties.Near(name, selections()); near != "" && near != name && !hasNoEffect(name) {
		return fmt.Errorf("the property is unknown: did you mean %q?", near)
	}
	if slices.Contains(selections(), name) {
		return errors.New("the property applies to flows: use the prefix SOURCE->TARGET or no prefix")
	}
	return nil
}

const byteArrays = "org.apache.kafka.connect.converters.ByteArrayConverter"

// selections returns the properties that select and name the copied data.
func selections() []string {
	return []string{"topics", "topics.exclude", "groups", "groups.exclude", "replication.policy.class", "replication.policy.separator"}
}

// clientProperty removes the prefixes with which MirrorMaker addresses one of its clients.
func clientProperty(name string) string {
	name = cutAny(name, "source.cluster.", "target.cluster.", "source.", "target.")
	return cutAny(cutAny(name, "producer.", "consumer.", "admin."), "override.")
}

// hasNoEffect reports whether a property tunes a part of MirrorMaker or of Connect that this
// implementation does not have.
func hasNoEffect(name string) bool {
	return clientProperty(name) != name || name != cutAny(name,
		"tasks.max", "task.", "worker.", "offset-syncs.", "offset.lag.max", "emit.offset-syncs.", "offset.flush.", "refresh.groups.", "config.storage.", "status.storage.",
		"exactly.once.", "transaction.boundary", "dedicated.mode.", "rest.advertised.", "metric.", "metrics.", "plugin.", "scheduled.rebalance.", "rebalance.timeout.ms",
		"add.source.alias.to.metrics", "use.incremental.alter.configs", "client.", "errors.", "topic.tracking.", "connector.client.",
		"topic.filter.class", "group.filter.class", "config.property.filter.class", "forwarding.admin.class", "key.converter", "value.converter", "header.converter")
}
