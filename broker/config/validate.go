package config

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Errors returned for configuration changes. Test for them with errors.Is.
var (
	// ErrUnknown means that no property has the name. Kafka returns INVALID_CONFIG.
	ErrUnknown = errors.New("unknown property")
	// ErrInvalid means that the value is not valid. Kafka returns INVALID_CONFIG.
	ErrInvalid = errors.New("invalid property value")
	// ErrFixed means that the property cannot change while the node runs, or after the topic is
	// created. Kafka returns INVALID_REQUEST.
	ErrFixed = errors.New("property cannot be changed")
)

// validationError is an error with a complete message. It wraps one of the sentinel errors.
type validationError struct {
	kind error
	text string
}

func (p *validationError) Error() string { return p.text }
func (p *validationError) Unwrap() error { return p.kind }

// ValidateTopic checks the name, type and range of a topic property, and that the value is
// supported.
func ValidateTopic(name, text string) error {
	return validate(ScopeTopic, name, text)
}

// ValidateTopicChange returns an error if a property of an existing topic cannot be set or deleted.
func ValidateTopicChange(name string) error {
	e := table.byTopic[name]
	if e != nil && e.Dynamic == Fixed {
		return &validationError{ErrFixed, fmt.Sprintf("%s cannot be changed after the topic is created", name)}
	}
	return nil
}

// ValidateTopicSet checks that the properties of a topic are consistent. Each property must have
// passed ValidateTopic.
func ValidateTopicSet(l Layers) error {
	t := ResolveTopic(l)
	if err := t.check(); err != nil {
		return &validationError{ErrInvalid, err.Error()}
	}
	if problem := schemaProblem(l, &t); problem != "" {
		return &validationError{ErrInvalid, problem}
	}
	if problem := tierProblem(l, &t); problem != "" {
		return &validationError{ErrInvalid, problem}
	}
	return nil
}

// ValidateBroker checks a dynamic per-broker or cluster-wide property. An unknown property may have
// any value.
func ValidateBroker(name, text string, all bool) error {
	if err := ValidateBrokerChange(name, all); err != nil {
		return err
	}
	if folded := foldListener(name); folded != name && listenerEntry(folded) != nil {
		return &validationError{ErrInvalid, fmt.Sprintf("%s would have no effect: use %s", name, folded)}
	}
	if limit, ok := listenerLimitEntry(name); ok {
		v, err := limit.Parse(text)
		if err != nil {
			return &validationError{ErrInvalid, err.Error()}
		}
		return rejectZeroLimit(name, v)
	}
	e := table.byBroker[name]
	if e == nil {
		return nil
	}
	if err := validate(ScopeBroker, name, text); err != nil {
		return err
	}
	if isListenerLimit(name) {
		v, _ := e.Parse(text)
		return rejectZeroLimit(name, v)
	}
	return nil
}

// rejectZeroLimit rejects a connection limit that would lock out all clients. It uses the same
// error code as Kafka.
func rejectZeroLimit(name string, limit Value) error {
	if limit.Int > 0 {
		return nil
	}
	return &validationError{ErrFixed, fmt.Sprintf("invalid value %d for %s: no client could connect", limit.Int, name)}
}

// Unknown returns a message, with a suggestion if possible, if name is not a property in scope. It
// returns "" for a known name. Brokers store unknown properties, as Kafka does for its plugins.
func Unknown(scope Scope, name string) string {
	if Lookup(scope, name) != nil || scope == ScopeBroker && listenerEntry(name) != nil {
		return ""
	}
	return unknown(scope, name).Error()
}

// ValidateBrokerSet checks that a broker could start with the updated dynamic configuration. Each
// property must have passed ValidateBroker. Conflicts that existed before the update are allowed,
// for two reasons: the controller that runs this check has different static properties than the
// broker, and an operator may fix conflicts one at a time.
func ValidateBrokerSet(before, after Layers) error {
	known := crossCheck(before)
	for _, wrong := range crossCheck(after) {
		if !slices.Contains(known, wrong) {
			return &validationError{ErrInvalid, wrong}
		}
	}
	return nil
}

// ValidateBrokerChange returns an error if a broker property cannot be set or deleted dynamically.
// The only dynamic per-listener properties are the connection limits.
func ValidateBrokerChange(name string, all bool) error {
	e := table.byBroker[name]
	if e == nil {
		if e = listenerEntry(name); e != nil && !isListenerLimit(e.Name) {
			return &validationError{ErrFixed, fmt.Sprintf("%s cannot be updated dynamically", name)}
		}
		return nil
	}
	switch {
	case e.Dynamic == Fixed:
		return &validationError{ErrFixed, fmt.Sprintf("%s cannot be updated dynamically", name)}
	case e.Dynamic == PerBroker && all:
		return &validationError{ErrFixed, fmt.Sprintf("%s can be updated only per broker, not cluster-wide", name)}
	}
	return nil
}

func validate(scope Scope, name, text string) error {
	e := Lookup(scope, name)
	if e == nil {
		return unknown(scope, name)
	}
	v, err := e.Parse(text)
	if err != nil {
		return &validationError{ErrInvalid, err.Error()}
	}
	if e.needsUnsupported(v) {
		return &validationError{ErrInvalid, e.unsupportedMessage()}
	}
	if name == hostLimitsName {
		if _, err := parseHostLimits(text); err != nil {
			return &validationError{ErrInvalid, err.Error()}
		}
	}
	return nil
}

func unknown(scope Scope, name string) error {
	text := fmt.Sprintf("unknown %s property %q", scope, name)
	if other := counterpart(scope, name); other != "" {
		text += ": " + other
	} else if near := suggest(scope, name); near != "" {
		text += fmt.Sprintf(": did you mean %q?", near)
	}
	return &validationError{ErrUnknown, text}
}

// String returns "topic", "group" or "broker".
func (s Scope) String() string {
	switch s {
	case ScopeGroup:
		return "group"
	case ScopeTopic:
		return "topic"
	}
	return "broker"
}

// isDefault reports whether v equals Kafka's default.
func (e *Entry) isDefault(v Value) bool {
	d := e.Default
	if e.Kafka != nil {
		d = *e.Kafka
	}
	if !d.Set {
		return v.Text == ""
	}
	w, err := e.Parse(d.Text)
	if err != nil {
		return false
	}
	if e.Type == List {
		return slices.Equal(v.List, w.List)
	}
	return v.Text == w.Text || e.Type == Boolean && v.Bool == w.Bool
}

// needsUnsupported reports whether v requires a feature that the node does not support.
func (e *Entry) needsUnsupported(v Value) bool {
	switch {
	case e.Support != Refused, slices.Contains(e.Open, strings.ToLower(v.Text)):
		return false
	case e.DefaultAsks:
		return true
	}
	return !e.isDefault(v)
}

func (e *Entry) unsupportedMessage() string {
	return e.Name + " requires a feature that is not supported: remove the property"
}

// Op is an IncrementalAlterConfigs operation. The numbers match the protocol.
type Op int8

const (
	OpSet      Op = 0
	OpDelete   Op = 1
	OpAppend   Op = 2
	OpSubtract Op = 3
)

// Merge returns the value that results from an OpSet, OpAppend or OpSubtract operation. current is
// nil if the layer does not set the property, in which case a list starts from the default. The
// caller must validate the result.
func Merge(scope Scope, name string, current *string, op Op, operand string) (string, error) {
	if op == OpSet {
		return operand, nil
	}
	e := Lookup(scope, name)
	if e == nil {
		return "", unknown(scope, name)
	}
	if op != OpAppend && op != OpSubtract {
		return "", &validationError{ErrInvalid, fmt.Sprintf("unknown operation %d on %s", op, name)}
	}
	if e.Type != List {
		return "", &validationError{ErrInvalid, fmt.Sprintf("%s is not a list: it can only be set or deleted", name)}
	}
	before := e.Default.Text
	if current != nil {
		before = *current
	}
	elements := splitList(trim(before))
	for _, s := range splitList(trim(operand)) {
		at := slices.Index(elements, s)
		if op == OpAppend && at < 0 {
			elements = append(elements, s)
		} else if op == OpSubtract && at >= 0 {
			elements = slices.Delete(elements, at, at+1)
		}
	}
	return strings.Join(elements, ","), nil
}
