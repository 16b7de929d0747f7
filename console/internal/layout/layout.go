package layout

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/moldau/moldau/serde"
)

// Message is a Protobuf message type. The zero value means none.
type Message struct {
	Name string
	In   *serde.Descriptors
}

// Topic is the layout of a topic's records.
type Topic struct {
	Key, Value Message
	Window     Window
	// Declared, if it is not nil, looks up the window if Window is unknown. It may be slow once.
	Declared func() Window
}

// WindowOf returns the window to cut from a key. It returns false if there is none.
func (t *Topic) WindowOf(key []byte) (Window, bool) {
	w := t.Window
	if w.Kind == "" && t.Declared != nil {
		if _, _, possible := (Window{Kind: Time}).Cut(key); possible { // a session also ends with its start
			w = t.Declared()
		}
	}
	return w, w.Kind != "" && w.Kind != None
}

// Config holds the configured message types and layouts. The zero value has none.
type Config struct {
	messages map[string]*serde.Descriptors
	rules    []rule
}

type rule struct {
	topic  string // a name, or a prefix followed by *
	layout Topic
}

// AddDescriptors adds the message types of a descriptor file. The first definition of a name applies.
func (c *Config) AddDescriptors(data []byte) error {
	set, err := serde.ParseDescriptors(data)
	if err != nil {
		return err
	}
	if c.messages == nil {
		c.messages = map[string]*serde.Descriptors{}
	}
	for _, name := range set.Messages() {
		c.messages[name] = cmp.Or(c.messages[name], set)
	}
	return nil
}

// Messages returns the sorted names of the message types, without Protobuf's own.
func (c *Config) Messages() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(c.messages)), func(name string) bool { return strings.HasPrefix(name, "google.protobuf.") })
}

// Message returns the message type with a full name.
func (c *Config) Message(name string) (Message, error) {
	if c.messages[name] == nil {
		return Message{}, fmt.Errorf("no file in moldau.console.protobuf.descriptors defines the message %q: use its full name, with the package", name)
	}
	return Message{name, c.messages[name]}, nil
}

// AddRule adds a rule of the form topic:part=format.
func (c *Config) AddRule(text string) (err error) {
	topic, rest, _ := strings.Cut(text, ":")
	part, format, _ := strings.Cut(rest, "=")
	r := rule{topic: topic}
	switch {
	case topic == "" || strings.Contains(strings.TrimSuffix(topic, "*"), "*"):
		err = errors.New("the topic must be a name, or a prefix followed by *")
	case part == "key":
		r.layout.Key, err = c.Message(format)
	case part == "value":
		r.layout.Value, err = c.Message(format)
	case part == "window":
		r.layout.Window, err = ParseWindow(format)
	default:
		err = errors.New("must be topic:key=MESSAGE, topic:value=MESSAGE or topic:window=KIND")
	}
	if err == nil {
		c.rules = append(c.rules, r)
	}
	return err
}

// Of returns the layout of a topic. For each part, the first matching rule applies.
func (c *Config) Of(topic string) *Topic {
	t := &Topic{}
	for _, r := range c.rules {
		if prefix, ok := strings.CutSuffix(r.topic, "*"); r.topic == topic || ok && strings.HasPrefix(topic, prefix) {
			t.Key, t.Value, t.Window = cmp.Or(t.Key, r.layout.Key), cmp.Or(t.Value, r.layout.Value), cmp.Or(t.Window, r.layout.Window)
		}
	}
	return t
}
