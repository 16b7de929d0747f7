package source

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/moldau/moldau/connect/internal/bson"
	"github.com/moldau/moldau/connect/internal/connectors/mongodb/client"
	"github.com/moldau/moldau/connect/sdk"
)

// nameFilter holds the include and exclude lists.
type nameFilter []nameRule

type nameRule struct {
	pattern           *regexp.Regexp
	database, include bool
}

func newNameFilter(c *sdk.Config) (nameFilter, error) {
	var f nameFilter
	for _, key := range []string{"database.include.list", "database.exclude.list", "collection.include.list", "collection.exclude.list"} {
		list, flags := c.List(key), "(?i)"
		if list == nil {
			continue
		}
		if c.Lower("filters.match.mode") == "literal" {
			for i := range list {
				list[i], flags = regexp.QuoteMeta(list[i]), ""
			}
		}
		pattern, err := regexp.Compile(flags + "^(?:" + strings.Join(list, "|") + ")$")
		if err != nil {
			return nil, client.Blame(key, fmt.Errorf("invalid regular expression: %w", err))
		}
		f = append(f, nameRule{pattern, strings.HasPrefix(key, "database"), strings.Contains(key, "include")})
	}
	return f, nil
}

// listedName is an entry of collection.include.list, or the collection of the scope.
type listedName struct {
	text    string
	pattern *regexp.Regexp
}

func listedNames(c *sdk.Config) (names []listedName) {
	for _, text := range c.List("collection.include.list") {
		expression := "(?i)" + text
		if c.Lower("filters.match.mode") == "literal" {
			expression = regexp.QuoteMeta(text)
		}
		if pattern, err := regexp.Compile("^(?:" + expression + ")$"); err == nil { // a group may span several entries
			names = append(names, listedName{text, pattern})
		}
	}
	return names
}

func (p *plan) listedScope() []listedName {
	if p.collection == "" {
		return nil
	}
	name := p.database + "." + p.collection
	return []listedName{{name, regexp.MustCompile("^" + regexp.QuoteMeta(strings.ToValidUTF8(name, "")) + "$")}}
}

func (f nameFilter) allows(namespace string) bool {
	database, _ := client.SplitNamespace(namespace)
	return !slices.ContainsFunc(f, func(r nameRule) bool {
		if r.database {
			return r.pattern.MatchString(database) != r.include
		}
		return r.pattern.MatchString(namespace) != r.include
	})
}

// stage returns the stage that applies the lists in the server, which then does not send the documents
// of other collections.
func (f nameFilter) stage(signalCollection string) bson.Doc {
	var conditions []bson.Doc
	for _, r := range f {
		input := bson.D("$concat", bson.A("$ns.db", ".", "$ns.coll")).Value()
		if r.database {
			input = bson.Of("$ns.db")
		}
		matches := bson.D("$regexMatch", bson.D("input", input, "regex", r.pattern.String()))
		conditions = append(conditions, bson.D("$eq", bson.A[any](matches, r.include)))
	}
	database, collection := client.SplitNamespace(signalCollection)
	return bson.D("$match", bson.D("$or", bson.A(
		bson.D("$expr", bson.D("$and", bson.A(conditions...))),
		bson.D("operationType", bson.D("$in", bson.A("rename", "invalidate"))),
		bson.D("ns.db", database, "ns.coll", collection),
	)))
}
