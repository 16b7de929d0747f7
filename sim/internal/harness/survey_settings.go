package harness

import (
	"cmp"
	"maps"
	"strconv"
	"strings"
	"time"

	"github.com/moldau/moldau/broker/config"
	"github.com/moldau/moldau/broker/metadata/metaimage"
	"github.com/moldau/moldau/internal/simhook/tune"
	"github.com/moldau/moldau/sim/internal/due"
	"github.com/moldau/moldau/sim/internal/world"
)

// This file finds the settings that are in force. It takes only the defaults and the synonyms from the
// broker, so that a broker that ignores a layer or a change misses a deadline.

// settings returns the properties of a topic or a group on a node, and those of the node.
func (s *surveyor) settings(n *world.Node, of metaimage.Resource) due.Settings {
	static, tuning := n.InForce()
	return propertyLayers{s.img, of, strconv.Itoa(int(n.ID)), static}.settings(&tuning, *s.highest.Load())
}

func (s *surveyor) groupSettings(n *world.Node) func(group string) due.Settings {
	static, tuning := n.InForce()
	return func(group string) due.Settings {
		of := metaimage.Resource{Type: metaimage.ResourceGroup, Name: group}
		return propertyLayers{s.img, of, strconv.Itoa(int(n.ID)), static}.settings(&tuning, *s.highest.Load())
	}
}

// settings adds the intervals that have no property, and the highest values of timers.
func (l propertyLayers) settings(tuning *tune.Params, highest map[string]float64) due.Settings {
	return func(name string) string {
		switch {
		case name == due.ProducerCheckMs:
			return numberText(inMs(cmp.Or(tuning.ProducerCheck, 10*time.Minute)))
		case name == due.ObjectSweepMs:
			return numberText(inMs(cmp.Or(tuning.Tier.SweepInterval, time.Hour)))
		case name == due.OffsetsRetentionMs:
			return numberText(cmp.Or(inMs(tuning.OffsetsRetention), inMs(time.Minute)*due.Settings(l.value).Number("offsets.retention.minutes")))
		case startsTimer(name):
			initial := propertyLayers{img: metaimage.New(""), static: l.static}
			longest := max(highest[name], due.Settings(initial.value).Number(name))
			for _, synonym := range definitionOf(name).Synonyms {
				longest = max(longest, highest[synonym.Name])
			}
			return numberText(longest)
		}
		return l.value(name)
	}
}

// longest returns the highest value that any node has for a static property.
func (s *surveyor) longest(name string) (value float64) {
	for _, n := range s.r.world.Nodes() {
		static, _ := n.InForce()
		value = max(value, due.Settings(propertyLayers{img: metaimage.New(""), static: static}.value).Number(name))
	}
	return value
}

// startsTimer reports whether a property sets timers that a later change does not shorten. Its highest value
// during the run then counts.
func startsTimer(name string) bool {
	return strings.HasSuffix(name, ".delete.delay.ms") || strings.HasSuffix(name, ".session.timeout.ms") || strings.HasSuffix(name, ".lock.duration.ms")
}

// watchTimers records the highest values of those properties until stop is closed.
func (s *surveyor) watchTimers(stop <-chan struct{}) {
	for seen := metaimage.New(""); s.r.world.Sleep(auditEvery, stop); {
		img := s.r.newestImage()
		if img.SameConfigs(seen) {
			continue
		}
		highest := maps.Clone(*s.highest.Load())
		for key, v := range img.Configs() {
			if startsTimer(key.Key) {
				highest[key.Key] = max(highest[key.Key], due.Settings(func(string) string { return v.Value }).Number(key.Key))
			}
		}
		s.highest.Store(&highest)
		seen = img
	}
}

// propertyLayers holds the sources of the properties of a resource on a node.
type propertyLayers struct {
	img      *metaimage.Image
	resource metaimage.Resource
	node     string
	static   config.Map
}

func (l propertyLayers) value(name string) string {
	if v, ok := l.img.Config(l.resource, name); ok {
		return v.Value
	}
	e := definitionOf(name)
	synonyms := e.Synonyms
	if e.Scope == config.ScopeBroker {
		synonyms = []config.Synonym{{Name: name, Factor: 1}}
	}
	for _, synonym := range synonyms {
		text, ok := l.brokerValue(synonym.Name)
		if n, err := strconv.ParseFloat(text, 64); err == nil && synonym.Factor > 1 {
			return numberText(n * float64(synonym.Factor))
		}
		if ok {
			return text
		}
	}
	if !e.Default.Set && len(e.Synonyms) > 0 {
		e = definitionOf(e.Synonyms[0].Name)
	}
	return e.Default.Text
}

func (l propertyLayers) brokerValue(name string) (string, bool) {
	for _, node := range [...]string{l.node, ""} {
		if v, ok := l.img.Config(metaimage.Resource{Type: metaimage.ResourceBroker, Name: node}, name); ok {
			return v.Value, true
		}
	}
	return l.static.Get(name)
}

func definitionOf(name string) *config.Entry {
	e := cmp.Or(config.Lookup(config.ScopeTopic, name), config.Lookup(config.ScopeGroup, name), config.Lookup(config.ScopeBroker, name))
	if e == nil {
		panic("the model of due work reads the unknown property " + name)
	}
	return e
}

func numberText(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
