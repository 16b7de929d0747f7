package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Report holds the warnings about a configuration that Load accepted.
type Report struct {
	Ignored  []string // known properties that have no effect, sorted
	Unknown  []string // unknown property names, sorted
	Warnings []string // log lines, which also cover Ignored and Unknown
}

// Load validates the node's properties and returns its typed configuration. If a name appears
// twice, the last value wins, so the command line can override the file. The error lists every
// problem, separated by "; ", with the file position where there is one.
func Load(properties []Property) (*Broker, *Report, error) { return load(properties, false) }

// LoadVoter is Load for a node that is known to be a voter. If process.roles is not set, the node
// stays a controller even though it joins a cluster and names no listener for controllers.
func LoadVoter(properties []Property) (*Broker, *Report, error) { return load(properties, true) }

func load(properties []Property, votes bool) (*Broker, *Report, error) {
	l := loader{static: Map{}, positions: map[string]string{}, report: &Report{}, votes: votes}
	l.classify(properties)
	b := &Broker{Static: l.static}
	if len(l.problems) == 0 {
		l.mixedDefaults()
		l.kafkaTimeouts()
		conflicts := crossCheck(b.Layers()) // Kafka's rules apply to the configured values
		l.adjust()
		b.fill(b.Layers())
		l.node(b)
		for _, text := range conflicts {
			l.fail("%s", text)
		}
		l.authorization(b)
		l.accounts(b)
		l.security(b)
		l.extraChecks(b)
		l.lists(b)
		l.connectionLimits(b)
		l.rejectInMixed(b)
	}
	l.rejectUnsupported()
	if len(l.problems) > 0 {
		var all []string
		for _, p := range l.problems {
			if p.position == "" {
				p.position = l.positionOf(p.text)
			}
			all = append(all, p.position+p.text)
		}
		return nil, l.report, errors.New(strings.Join(all, "; "))
	}
	l.warnStandalone(b)
	l.warnDefaultPath(b)
	l.exposure(b)
	l.unadvertised(b)
	l.temporary()
	l.finish()
	return b, l.report, nil
}

type loader struct {
	static    Map               // known properties
	positions map[string]string // file position of each property that came from a file
	prefixed  []Property
	report    *Report
	problems  []loadError
	votes     bool // the metadata log lists this node as a voter
}

// loadError is a problem that prevents startup. If position is empty, it is looked up from the
// property that the text names.
type loadError struct{ position, text string }

func (l *loader) fail(format string, args ...any) {
	l.problems = append(l.problems, loadError{text: fmt.Sprintf(format, args...)})
}

// failAt is like fail, but reports the position of the given property. Use it if the name may
// contain arbitrary characters.
func (l *loader) failAt(name, format string, args ...any) {
	l.problems = append(l.problems, loadError{l.at(name), fmt.Sprintf(format, args...)})
}

func (l *loader) failErr(err error) {
	if err != nil {
		l.fail("%s", err)
	}
}

// at returns the position of a property followed by a colon, or "" if the position is unknown.
func (l *loader) at(name string) string {
	if position := l.positions[name]; position != "" {
		return position + ": "
	}
	return ""
}

// positionOf returns the position of a problem followed by a colon, or "" if there is none. It uses
// the first property that the message names and that came from a file. It skips names inside a
// quoted invalid value.
func (l *loader) positionOf(problem string) string {
	rest := strings.TrimPrefix(problem, "invalid value ")
	if value, err := strconv.QuotedPrefix(rest); err == nil {
		rest = rest[len(value):]
	}
	for _, word := range strings.FieldsFunc(rest, func(r rune) bool { return r <= ' ' || strings.ContainsRune(`:;,"`, r) }) {
		if position := l.positions[word]; position != "" {
			return position + ": "
		}
	}
	return ""
}

func (l *loader) warn(format string, args ...any) {
	l.report.Warnings = append(l.report.Warnings, fmt.Sprintf(format, args...))
}

// classify sorts the properties into known, per-listener and unknown ones, and validates the known
// values.
func (l *loader) classify(properties []Property) {
	lines := map[string]int{}
	last := map[string]string{}
	var names []string
	for _, p := range properties {
		p.Name = foldListener(p.Name)
		if _, seen := last[p.Name]; !seen {
			names = append(names, p.Name)
		} else if p.Line > 0 && lines[p.Name] > 0 {
			l.warn("%s is set twice, on lines %d and %d: the last value is used", p.Name, lines[p.Name], p.Line)
		}
		lines[p.Name], last[p.Name] = p.Line, p.Value
		delete(l.positions, p.Name)
		if position := p.position(); position != "" {
			l.positions[p.Name] = position
		}
	}
	slices.Sort(names)
	known := false // the file has at least one known property
	var unknown []string
	for _, name := range names {
		text := last[name]
		if blank(name, text) || isUnusedQuorum(name, last) || !l.checkName(name) {
			continue
		}
		e := table.byBroker[name]
		if lines[name] > 0 {
			if isSetting(name) {
				known = true
			} else {
				unknown = append(unknown, name)
			}
		}
		switch {
		case e != nil:
			if !l.checkNotEmpty(name, text) || l.rejectMistyped(e, text, lines[name] > 0) {
				continue
			}
			if plain, err := WithoutUnit(name, text); err == nil { // otherwise Parse reports the value
				text = plain
			}
			text = l.withoutDuplicates(e, text)
			if _, err := e.Parse(text); err != nil && isThrottleRate(name) {
				l.warn("%s%v: the property is ignored", l.at(name), err)
				continue
			} else if err != nil {
				l.failErr(err)
				continue
			}
			if e.Default.Set || trim(text) != "" || e.Type == List {
				l.static[name] = text
			}
		case strings.HasPrefix(name, "listener.name."):
			e, _ := prefixedEntry(name)
			if e != nil && e.Protects {
				named := *e // messages need the full name, to find its line
				named.Name = name
				if l.rejectMistyped(&named, text, lines[name] > 0) {
					continue
				}
			}
			l.prefixed = append(l.prefixed, Property{Name: name, Value: text})
			if e != nil && !e.Sensitive { // secrets must not be exposed
				l.static[name] = text
			}
		case isPluginProperty(name):
			l.report.Ignored = append(l.report.Ignored, name)
		case renamed(name) != "":
			l.failAt(name, "%s is the former name of %s: rename the property", name, renamed(name))
		case resemblesSecurity(name):
			l.failAt(name, "unknown property %q resembles a security property and cannot be ignored%s", name, didYouMean(name))
		case resemblesIdentity(name):
			l.failAt(name, "unknown property %q resembles a cluster, address or directory property and cannot be ignored%s", name, didYouMean(name))
		default:
			l.report.Unknown = append(l.report.Unknown, name)
			l.warn("%s%s", l.at(name), unknownWarning(name))
		}
	}
	if !known {
		l.rejectAllUnknown(unknown)
	}
	l.zookeeper(properties)
}

// isSetting reports whether name is a current or removed Kafka property.
func isSetting(name string) bool {
	return table.byBroker[name] != nil || isRemoved(name) || isPluginProperty(name) || strings.HasPrefix(name, listenerPrefix)
}

// isPluginProperty reports whether name is a property that Kafka plugins read.
func isPluginProperty(name string) bool {
	return strings.HasPrefix(name, "rsm.config.") || strings.HasPrefix(name, "rlmm.config.") ||
		strings.HasPrefix(name, "config.providers.")
}

// removed lists the properties that Kafka has removed. An entry that ends in a dot is a prefix.
var removed = []string{
	"zookeeper.", "inter.broker.protocol.version", "log.message.format.version",
	"log.message.timestamp.difference.max.ms", "broker.id.generation.enable", "reserved.broker.max.id",
	"controlled.shutdown.max.retries", "controlled.shutdown.retry.backoff.ms",
	"offsets.commit.required.acks", "password.encoder.", "log.message.downconversion.enable",
}

// addresses maps obsolete address properties to their replacements.
var addresses = map[string]string{
	"host.name": "listeners", "port": "listeners", "advertised.host.name": "advertised.listeners", "advertised.port": "advertised.listeners",
}

func isRemoved(name string) bool {
	return slices.ContainsFunc(removed, func(r string) bool {
		return name == r || strings.HasSuffix(r, ".") && strings.HasPrefix(name, r)
	})
}

func unknownWarning(name string) string {
	if isRemoved(name) {
		return fmt.Sprintf("%s was removed from Kafka and has no effect", name)
	}
	if now := addresses[name]; now != "" {
		return fmt.Sprintf("%s was removed from Kafka and has no effect: set %s=PLAINTEXT://HOST:PORT", name, now)
	}
	text := fmt.Sprintf("property %q is unknown and has no effect", name)
	if other := counterpart(ScopeBroker, name); other != "" {
		return fmt.Sprintf("property %q has no effect here: %s", name, other)
	}
	return text + didYouMean(name)
}

func didYouMean(name string) string {
	if near := suggest(ScopeBroker, name); near != "" {
		return fmt.Sprintf(": did you mean %q?", near)
	}
	return ""
}

// finish adds a single warning that lists the ignored properties.
func (l *loader) finish() {
	for _, e := range table.brokers {
		text, set := l.static[e.Name]
		if !set || e.Support != Ignored {
			continue
		}
		if v, err := e.Parse(text); err == nil && !e.isDefault(v) {
			l.report.Ignored = append(l.report.Ignored, e.Name)
		}
	}
	for _, p := range l.prefixed {
		if _, setting, _ := strings.Cut(strings.TrimPrefix(p.Name, "listener.name."), "."); isListenerLimit(setting) || securesListener(setting) {
			continue
		}
		l.report.Ignored = append(l.report.Ignored, p.Name)
	}
	slices.Sort(l.report.Ignored)
	if len(l.report.Ignored) > 0 {
		l.warn("these properties are ignored: %s", strings.Join(l.report.Ignored, ", "))
	}
}
