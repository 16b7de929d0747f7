package source

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/internal/debezium"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// topicMap names topics as MongoDB's connector does.
type topicMap struct {
	prefix, separator, suffix string
	names                     map[string]string
	patterns                  []*regexp.Regexp
	templates                 []string // one for each pattern
	cache                     map[string]string
}

func newTopicMap(c *sdk.Config) (*topicMap, error) {
	m := &topicMap{prefix: c.Text("topic.prefix"), separator: c.Text("topic.separator"), suffix: c.Text("topic.suffix"), names: map[string]string{}, cache: map[string]string{}}
	d, err := bson.ParseDoc(cmp.Or(c.Text("topic.namespace.map"), "{}"))
	if err != nil {
		return nil, err
	}
	for name, v := range d.All() {
		text, isPattern := strings.CutPrefix(string(name), "/")
		if v.Type != bson.String || strings.ContainsAny(m.expand(v.Text(), "", ""), "{}") {
			return nil, fmt.Errorf("the topic of %s must be a string whose only variables are {db}, {sep}, {coll}, {sep_coll}, {coll_sep} and {sep_coll_sep}", name)
		}
		if !isPattern {
			m.names[text] = v.Text()
		} else if pattern, err := sdk.ParseRegex(text); err != nil {
			return nil, err
		} else if v.Text() != "" {
			m.patterns, m.templates = append(m.patterns, pattern), append(m.templates, v.Text())
		}
	}
	return m, nil
}

func (m *topicMap) expand(template, database, collection string) string {
	around := m.separator
	if collection == "" {
		around = ""
	}
	return strings.NewReplacer("{db}", database, "{sep}", m.separator, "{coll}", collection,
		"{sep_coll}", around+collection, "{coll_sep}", collection+around, "{sep_coll_sep}", around+collection+around).Replace(template)
}

// of returns the topic for a collection or a database.
func (m *topicMap) of(namespace string) string {
	topic, known := m.cache[namespace]
	if known {
		return topic
	}
	topic = m.undecorated(namespace)
	if m.prefix != "" {
		topic = m.prefix + m.separator + topic
	}
	if m.suffix != "" {
		topic += m.separator + m.suffix
	}
	if len(m.cache) >= cacheMax {
		clear(m.cache)
	}
	m.cache[namespace] = debezium.TopicName(topic)
	return m.cache[namespace]
}

func (m *topicMap) undecorated(namespace string) string {
	database, collection := client.SplitNamespace(namespace)
	if topic := m.names[namespace]; topic != "" {
		return topic
	}
	if topic := m.names[database]; topic != "" {
		return m.expand("{db}{sep_coll}", topic, collection)
	}
	for i, pattern := range m.patterns {
		if pattern.MatchString(namespace) {
			// An empty topic would turn the record into a bare offset.
			return cmp.Or(m.expand(m.templates[i], database, collection), database)
		}
	}
	return cmp.Or(m.names["*"], m.expand("{db}{sep_coll}", database, collection))
}
