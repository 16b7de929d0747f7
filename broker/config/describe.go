package config

import (
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/protocol/ownership"
	"github.com/moldau/moldau/internal/security/redact"
)

// Description is a property as it appears in a DescribeConfigs response.
type Description struct {
	Name      string
	Value     string
	Null      bool // the value is unset or sensitive
	Origin    Origin
	ReadOnly  bool
	Sensitive bool
	Type      Type
	Doc       string
	Synonyms  []SynonymValue // every source that sets the property, in order of precedence
}

// SynonymValue is the value of a property in one source.
type SynonymValue struct {
	Name   string
	Value  string
	Null   bool // the value is sensitive
	Origin Origin
}

// DescribeTopic describes the named properties of a topic, or all of them if names is nil. The
// result is sorted by name. Unknown names are omitted, as in Kafka.
func DescribeTopic(l Layers, names []string) []Description {
	return describe(&l, table.topics, names)
}

// DescribeGroup describes the named properties of a group, or all of them if names is nil.
func DescribeGroup(l Layers, names []string) []Description {
	return describe(&l, table.groups, names)
}

// DescribeBroker describes the properties of one node.
func DescribeBroker(l Layers, names []string) []Description {
	l.Topic, l.Derived = nil, nil
	out := describe(&l, table.brokers, names)
	for i := range out {
		l.describeComputedDefault(&out[i], l.Brokers)
	}
	return append(out, describeOthers(l.brokerLayers(), names)...)
}

// DescribeDefaultBroker describes only the dynamic cluster-wide defaults.
func DescribeDefaultBroker(defaults Source, names []string) []Description {
	l := Layers{DefaultBroker: defaults}
	out := describe(&l, table.brokers, names)
	out = slices.DeleteFunc(out, func(d Description) bool { return d.Origin != OriginDefaultBroker })
	return append(out, describeOthers(l.brokerLayers(), names)...)
}

// describeOthers describes the broker properties that are set but are not in the table:
// per-listener properties and unknown properties. The value of an unknown property is hidden
// because it may be a secret.
func describeOthers(layers [3]brokerLayer, names []string) (out []Description) {
	seen := map[string]bool{}
	for _, layer := range layers {
		source, ok := layer.source.(enumerable)
		if !ok {
			continue
		}
		for name := range source.Names() { //det:ok sorted below
			if table.byBroker[name] != nil || seen[name] || names != nil && !slices.Contains(names, name) {
				continue
			}
			seen[name] = true
			e, known := listenerLimitEntry(name)
			if layer.origin == OriginStatic {
				e, _ = prefixedEntry(name)
				known = e != nil
			}
			d := Description{Name: name, Origin: layer.origin, Null: !known, Sensitive: !known, ReadOnly: true} // as Kafka reports them, although they can be altered
			if known {
				d.Type, d.Doc = e.Type, e.Doc
				text, _ := layer.source.Get(name)
				d.Value = shown(e, text)
			}
			d.Synonyms = []SynonymValue{{Name: name, Value: d.Value, Null: d.Null, Origin: d.Origin}}
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b Description) int { return strings.Compare(a.Name, b.Name) })
	return out
}

func describe(l *Layers, entries []*Entry, names []string) []Description {
	var out []Description
	for _, e := range entries {
		isSelected := slices.Contains(names, e.Name) || (names == nil && !l.isDescribedOnlyByName(e))
		if !isSelected || e.Internal || l.unsetMirrorEntry(e) || l.unsetReplicaTarget(e) {
			continue
		}
		f := l.effective(e)
		d := Description{
			Name: e.Name, Value: shown(e, f.Text), Null: !f.set || e.Sensitive, Origin: OriginDefault,
			ReadOnly: e.Dynamic == Fixed, Sensitive: e.Sensitive, Type: e.Type, Doc: e.Doc,
			Synonyms: l.synonyms(e),
		}
		if len(d.Synonyms) > 0 {
			d.Origin = d.Synonyms[0].Origin
		}
		if d.Null {
			d.Value = ""
		}
		out = append(out, d)
	}
	return out
}

// synonyms lists the sources that set e, in order of precedence. As in Kafka, a topic property
// shows only the first of its broker synonyms. For example, a retention.ms that derives from
// log.retention.hours is shown as a default without synonyms.
func (l *Layers) synonyms(e *Entry) []SynonymValue {
	var out []SynonymValue
	add := func(name string, s Source, origin Origin) {
		if text, ok := get(s, name); ok {
			out = append(out, synonymValue(e, name, text, origin))
		}
	}
	name := e.Name
	if e.Scope != ScopeBroker {
		if e.Scope == ScopeGroup {
			add(e.Name, l.Group, OriginGroup)
		} else {
			add(e.Name, l.Topic, OriginTopic)
		}
		if len(e.Synonyms) == 0 {
			if e.Scope == ScopeGroup && e.Default.Set { // Kafka lists no default for a topic property
				out = append(out, synonymValue(e, e.Name, e.Default.Text, OriginDefault))
			}
			return out
		}
		name = e.Synonyms[0].Name
	}
	for _, layer := range l.brokerLayers() {
		add(name, layer.source, layer.origin)
	}
	if d := table.byBroker[name].Default; d.Set {
		out = append(out, synonymValue(e, name, d.Text, OriginDefault))
	}
	return out
}

func synonymValue(e *Entry, name, text string, origin Origin) SynonymValue {
	if e.Sensitive {
		return SynonymValue{Name: name, Null: true, Origin: origin}
	}
	return SynonymValue{Name: name, Value: shown(e, text), Origin: origin}
}

// shown returns the value to describe. A URL can contain a password.
func shown(e *Entry, text string) string {
	if !strings.HasSuffix(e.Name, ".url") {
		return text
	}
	// A list is split only before a scheme, because a password may contain an unescaped separator.
	var masked strings.Builder
	start := 0
	for i, c := range text {
		separates := c == ',' || c == ' '
		if separates && (strings.HasPrefix(text[i+1:], "http://") || strings.HasPrefix(text[i+1:], "https://")) {
			masked.WriteString(redact.URL(text[start:i]))
			start = i
		}
	}
	return redact.URLs(masked.String() + redact.URL(text[start:]))
}

// unsetReplicaTarget reports whether e is ownership.ReplicasProperty, and the topic does not set it.
func (l *Layers) unsetReplicaTarget(e *Entry) bool {
	return e.Name == ownership.ReplicasProperty && len(l.synonyms(e)) == 0
}
