package sink

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// processor is an element of post.processor.chain.
type processor func(m *message) error

// newProcessors compiles the chain. The processor that adds the _id is first unless the chain names it.
func newProcessors(c *sdk.Config, addID processor) (chain []processor, err error) {
	const key = "post.processor.chain"
	hasID := false
	for _, full := range c.List(key) {
		var p processor
		switch name := full[strings.LastIndex(full, ".")+1:]; name {
		case "DocumentIdAdder":
			p, hasID = addID, true
		case "AllowListValueProjector", "WhitelistValueProjector", "BlockListValueProjector", "BlacklistValueProjector",
			"AllowListKeyProjector", "WhitelistKeyProjector", "BlockListKeyProjector", "BlacklistKeyProjector":
			p, err = newProjector(c, name)
		case "RenameByMapping":
			p, err = newRenamer(c.Text("field.renamer.mapping"))
		case "KafkaMetaAdder":
			p = addPosition
		case "NullFieldValueRemover":
			p = func(m *message) error {
				m.value = rewrite(m.value.Value(), nil, func(path []string, v bson.Value) (string, bool) { return path[len(path)-1], v.Type != bson.Null }).Doc()
				return nil
			}
		default:
			err = client.Blame(key, fmt.Errorf("the processor %s is not supported: use a transform", full))
		}
		if err != nil {
			return nil, err
		}
		chain = append(chain, p)
	}
	if !hasID {
		chain = append([]processor{addID}, chain...)
	}
	return chain, nil
}

func newProjector(c *sdk.Config, name string) (processor, error) {
	part := "value"
	if strings.Contains(name, "Key") {
		part = "key"
	}
	p := newProjection(c, part+".projection.")
	if c.Lower(part+".projection.type") == "none" || p.allow == strings.HasPrefix(name, "Bl") {
		return nil, client.Blame(part+".projection.type", fmt.Errorf("must be AllowList or BlockList, in agreement with the processor %s", name))
	}
	if part == "value" {
		if p.allow { // a document needs its _id
			p.patterns = append(p.patterns, []string{"_id"})
		}
		return func(m *message) error {
			m.value = p.apply(m.value)
			return nil
		}, nil
	}
	return func(m *message) error {
		key, err := m.key()
		m.convertedKey = p.apply(key)
		return err
	}, nil
}

func newRenamer(text string) (processor, error) {
	list, err := bson.Parse(text)
	names, renamesKey := map[string]string{}, false
	for _, d := range list.Docs() {
		from, to := d.Get("oldName").Text(), d.Get("newName").Text()
		names[from], renamesKey = to, renamesKey || strings.HasPrefix(from, "key.")
		if to == "" || strings.Contains(to, "\x00") || !strings.HasPrefix(from, "key.") && !strings.HasPrefix(from, "value.") {
			list = bson.Value{}
		}
	}
	if err == nil && list.Type != bson.Array {
		err = errors.New(`must have the form [{"oldName": "value.a", "newName": "b"}], where oldName starts with "key." or "value."`)
	}
	rename := func(part string, d bson.Doc) bson.Doc {
		return rewrite(d.Value(), []string{part}, func(path []string, _ bson.Value) (string, bool) {
			return cmp.Or(names[strings.Join(path, ".")], path[len(path)-1]), true
		}).Doc()
	}
	return func(m *message) error {
		if m.value = rename("value", m.value); !renamesKey {
			return nil
		}
		key, err := m.key()
		m.convertedKey = rename("key", key)
		return err
	}, client.Blame("field.renamer.mapping", err)
}

func addPosition(m *message) error {
	const position, time = "topic-partition-offset", "CREATE_TIME"
	m.value = m.value.Without(position).Without(time).With(position, fmt.Sprintf("%s-%d-%d", m.Topic, m.From.Partition, m.Offset), time, m.Time.UnixMilli())
	return nil
}
