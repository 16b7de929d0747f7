package ksqltest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/expr"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/types"
)

// postConditions describes the catalog and the topics after a case.
type postConditions struct {
	Sources []postSource
	Topics  struct {
		Blacklist string // a pattern that no topic may match
		Topics    []postTopic
	}
}

type postSource struct {
	Name, Type, Schema, ValueFormat string
	KeyFormat                       *struct {
		Format, WindowType string
		WindowSize         int64
	}
	KeyFeatures, ValueFeatures []string
	IsSource                   *bool
}

type postTopic struct {
	Name                       string
	KeyFormat, ValueFormat     postFormat
	Partitions                 int32
	KeySchema, ValueSchema     json.RawMessage
	KeySchemaID, ValueSchemaID int
}

type postFormat struct {
	Format     string
	Properties Properties
	Features   []string
	WindowInfo struct{ Type string }
}

// same fails unless two values are equal.
func same(what string, got, want any) {
	if !reflect.DeepEqual(got, want) {
		failf("%s:\ngot  %v\nwant %v", what, got, want)
	}
}

func (r *trial) checkPost() (err error) {
	defer catch(&err)
	for _, want := range r.Post.Sources {
		s := r.env.Catalog.Source(want.Name)
		if s == nil {
			return fmt.Errorf("the source %s does not exist", want.Name)
		}
		want.check(s)
	}
	if pattern := r.Post.Topics.Blacklist; pattern != "" && (r.env.Strict || r.env.Revision == plan.Revision04) { // other queries repartition keys by their values
		forbidden := must(regexp.Compile("^(?:" + pattern + ")$"))
		for _, topic := range slices.Sorted(maps.Keys(r.partitions)) {
			if forbidden.MatchString(topic) {
				return fmt.Errorf("the topic %s matches the forbidden pattern %s", topic, pattern)
			}
		}
	}
	for _, want := range r.Post.Topics.Topics {
		if strings.HasPrefix(want.Name, "_confluent") { // ksqlDB's internal topics have no counterpart
			continue
		}
		s := must(r.codec(want.Name)).Source
		want.KeyFormat.check("key format of "+want.Name, s.Key)
		want.ValueFormat.check("value format of "+want.Name, s.Value)
		same("window of "+want.Name, s.Window.Type.String(), want.KeyFormat.WindowInfo.Type)
		// ksqlDB's runner reports its default for the topic of every query, whatever the query creates.
		if want.Partitions != 0 && (want.Partitions != defaultPartitions || len(r.env.Catalog.Writers(s.Name)) == 0) {
			same("partitions of "+want.Name, r.partitions[want.Name], want.Partitions)
		}
		r.checkSchema(format.Subject(want.Name, true), want.KeySchema, want.KeySchemaID)
		r.checkSchema(format.Subject(want.Name, false), want.ValueSchema, want.ValueSchemaID)
	}
	return nil
}

func (want postSource) check(s *catalog.Source) {
	same("type of "+s.Name, s.Kind.String(), strings.ToUpper(want.Type))
	if want.Schema != "" {
		var columns types.Schema
		for _, c := range must(parser.ParseColumns(want.Schema)) {
			role := [...]types.Role{ast.KeyColumn: types.RoleKey, ast.PrimaryKeyColumn: types.RoleKey, ast.HeadersColumn: types.RoleHeaders, ast.HeaderColumn: types.RoleHeader}
			columns = append(columns, types.Column{Name: c.Name, Type: must(expr.ResolveType(c.Type, nil)), Role: role[c.Constraint], HeaderKey: c.HeaderKey})
		}
		same("schema of "+s.Name, s.Schema.String(), columns.String())
	}
	if key := want.KeyFormat; key != nil {
		same("key format of "+s.Name, string(s.Key.Name), cmp.Or(strings.ToUpper(key.Format), string(s.Key.Name)))
		same("window of "+s.Name, fmt.Sprint(s.Window.Type, " ", s.Window.SizeMs), fmt.Sprint(key.WindowType, " ", key.WindowSize))
	}
	same("value format of "+s.Name, string(s.Value.Name), cmp.Or(want.ValueFormat, string(s.Value.Name)))
	if want.KeyFeatures != nil {
		same("key features of "+s.Name, features(s.Key), strings.Join(want.KeyFeatures, ","))
	}
	if want.ValueFeatures != nil {
		same("value features of "+s.Name, features(s.Value), strings.Join(want.ValueFeatures, ","))
	}
	if want.IsSource != nil {
		same("SOURCE of "+s.Name, s.ReadOnly, *want.IsSource)
	}
}

func features(s format.Spec) string {
	return [...]string{format.Wrapped: "WRAP_SINGLES", format.Unwrapped: "UNWRAP_SINGLES"}[s.Wrapping]
}

func (want postFormat) check(what string, s format.Spec) {
	got := Properties{"fullSchemaName": s.FullName, "nullableRepresentation": strings.ToLower(string(s.Nullable))}
	if s.Delimiter != 0 {
		got["delimiter"] = cmp.Or(map[rune]string{'\t': "TAB", ' ': "SPACE"}[s.Delimiter], string(s.Delimiter))
	}
	if s.SchemaID != 0 {
		got["schemaId"] = strconv.Itoa(s.SchemaID)
	}
	maps.DeleteFunc(got, func(_, value string) bool { return value == "" })
	properties := maps.Clone(want.Properties)
	delete(properties, "unwrapPrimitives") // ksqlDB sets it for all new sources, and we have no other mode
	same(what, fmt.Sprintf("%s %v %s", s.Name, got, features(s)), fmt.Sprintf("%s %v %s", want.Format, properties, strings.Join(want.Features, ",")))
}

func (r *trial) checkSchema(subject string, want json.RawMessage, id int) {
	if isNull(want) && id == 0 {
		return
	}
	got := must(r.registry.Latest(subject))
	same("id of subject "+subject, got.ID, cmp.Or(id, got.ID))
	if !isNull(want) {
		expected := schemaOf(got.Type, want, 0, nil)
		expected.References = got.References
		normal := func(s format.Schema) string { return must(must(s.Parse()).Normalize()).String() }
		same("schema of subject "+subject, normal(got), normal(expected))
	}
}
