package command

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/setting"
)

// foreign is the part of a ksqlDB command that an import needs.
type foreign struct {
	Statement         string
	StreamsProperties map[string]any
	Plan              struct {
		DDLCommand *foreignSource
		QueryPlan  *struct {
			QueryID      string
			PhysicalPlan json.RawMessage
		}
	}
}

// foreignSource is the definition of a source in a ksqlDB plan.
type foreignSource struct {
	Schema, TopicName string
	Formats           struct{ KeyFormat, ValueFormat struct{ Format string } }
	WindowInfo        *struct {
		Type string
		Size json.Number // seconds
	}
}

// step is a statement of the script.
type step struct {
	foreign
	stmt   ast.Statement
	object string // the source or type that the statement defines or writes
	query  string // the ID of its running query, or ""
	// differences says why the results of the query can differ from those of the standard rules.
	differences []string
}

// Import reads a ksqlDB command topic to its end, and returns a script that recreates the streams,
// tables, types and queries that still exist. It does not write to the cluster. cl must read committed
// records and keep control records.
func Import(ctx context.Context, cl *kgo.Client, serviceID string) (string, error) {
	prefix := "_confluent-ksql-" + serviceID
	topic := prefix + "_command_topic"
	ends, err := kadm.NewClient(cl).ListCommittedOffsets(ctx, topic)
	if err = errors.Join(err, ends.Error()); err != nil {
		return "", fmt.Errorf("cannot read the ksqlDB command topic %s: %w", topic, err)
	}
	cl.AddConsumePartitions(map[string]map[int32]kgo.Offset{topic: {0: kgo.NewOffset().AtStart()}})
	var values [][]byte
	for next := int64(0); next < ends[topic][0].Offset; {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return "", fmt.Errorf("cannot read the ksqlDB command topic %s: %w", topic, err)
		}
		for r := range fetches.RecordsAll() {
			if next = r.Offset + 1; !r.Attrs.IsControl() && r.Value != nil {
				values = append(values, r.Value)
			}
		}
	}
	return script(values, prefix)
}

// script converts the values of a command topic. The script has no DROP statement, which could
// delete a topic that was created again later.
func script(values [][]byte, groupPrefix string) (string, error) {
	var steps []*step
	for i, value := range values {
		s := &step{}
		err := json.Unmarshal(value, &s.foreign)
		if err == nil && strings.HasPrefix(strings.ToUpper(s.Statement), "TERMINATE CLUSTER") {
			return "", errors.New("the ksqlDB cluster was terminated, so no statement remains")
		}
		if err == nil {
			s.stmt, err = parser.Parse(s.Statement, parser.Options{})
		}
		if err != nil {
			return "", fmt.Errorf("cannot import command %d (%.80q): %w", i, s.Statement, err)
		}
		if s.Plan.QueryPlan != nil {
			s.query = s.Plan.QueryPlan.QueryID
		}
		steps = fold(steps, s)
	}
	noteDifferences(steps)
	var b strings.Builder
	b.WriteString(summary(steps))
	for _, s := range steps {
		s.write(&b, groupPrefix)
	}
	return b.String(), nil
}

// fold applies one command to the steps so far.
func fold(steps []*step, s *step) []*step {
	drop := func(object string) []*step {
		return slices.DeleteFunc(steps, func(other *step) bool { return other.object == object })
	}
	switch stmt := s.stmt.(type) {
	case *ast.DropSource:
		return drop(stmt.Name.Name)
	case *ast.DropType:
		return drop("type " + stmt.Name.Name)
	case *ast.ControlQuery:
		if stmt.Action != ast.Terminate {
			return steps
		}
		for _, other := range steps {
			if stmt.All || strings.EqualFold(other.query, stmt.QueryID) {
				other.query = ""
			}
		}
		return slices.DeleteFunc(steps, func(other *step) bool {
			_, inserts := other.stmt.(*ast.InsertInto)
			return inserts && other.query == ""
		})
	case *ast.CreateType:
		s.object = "type " + stmt.Name.Name
	case *ast.CreateSource:
		s.object = stmt.Name.Name
	case *ast.AlterSource:
		s.object = stmt.Name.Name
	case *ast.InsertInto:
		s.object = stmt.Target.Name
	case *ast.CreateAs:
		s.object = stmt.Name.Name
		if i := slices.IndexFunc(steps, func(other *step) bool { return other.object == s.object }); i >= 0 && steps[i].query == s.query {
			// The replaced version must not run. Its sources may have gained columns since, and other
			// queries may read it, so the new version takes the first position that suits both.
			at := i + 1 + slices.IndexFunc(append(slices.Clone(steps[i+1:]), nil), func(later *step) bool { return later == nil || later.query != "" && later.mentions(s.object) })
			return slices.Delete(slices.Insert(steps, at, s), i, i+1)
		}
	default:
		return steps
	}
	return append(steps, s)
}

// mentions reports whether a step may refer to a source.
func (s *step) mentions(source string) bool {
	return strings.Contains(strings.ToUpper(s.Statement), strings.ToUpper(source))
}

// settings returns the properties of a step that have an effect.
func (s *step) settings() setting.Values {
	settings := setting.Values{}
	for name, value := range s.StreamsProperties { //det:ok builds a map
		if effective, _ := setting.Check(nil, name, fmt.Sprint(value)); effective {
			settings[setting.Canonical(name)] = fmt.Sprint(value)
		}
	}
	return settings
}

// write appends a step to the script, with the settings that it needs.
func (s *step) write(b *strings.Builder, groupPrefix string) {
	text := strings.TrimRight(s.Statement, "; \t\r\n") + ";"
	settings := s.settings()
	if source, ok := s.stmt.(*ast.CreateSource); ok && removeInferredColumns(source) {
		text = strings.TrimRight(ast.Format(source), ";") + ";"
	}
	as, derived := s.stmt.(*ast.CreateAs)
	_, inserts := s.stmt.(*ast.InsertInto)
	switch {
	case derived && s.query == "" && s.Plan.DDLCommand != nil:
		b.WriteString("-- The query of this source was terminated.\n")
		text = s.Plan.DDLCommand.declaration(as)
	case (derived || inserts) && s.stateful():
		b.WriteString("-- This query rebuilds its state from the start of its sources, and writes its results again.\n")
		settings[setting.OffsetReset] = "earliest"
		if derived && as.Kind == ast.TableKind { // the same query has written the rows of its topic
			settings[setting.CheckTables] = "false"
		}
	case derived || inserts:
		b.WriteString("-- This query continues where ksqlDB stopped.\n")
		settings[setting.StartGroup] = groupPrefix + "query_" + s.query
	}
	if s.query != "" { // a query that continues must keep its results and its column types
		settings[setting.BadRecords] = setting.Skip
		if derived || inserts {
			settings[setting.Rules] = setting.KsqlDBRules
		}
	}
	names := slices.Sorted(maps.Keys(settings))
	for _, name := range names {
		fmt.Fprintf(b, "SET %s = %s;\n", ast.QuoteString(name), ast.QuoteString(settings[name]))
	}
	b.WriteString(text + "\n")
	for _, name := range names {
		fmt.Fprintf(b, "UNSET %s;\n", ast.QuoteString(name))
	}
	b.WriteString("\n")
}

// removeInferredColumns removes the columns that a schema ID defines, and reports whether there were
// any. ksqlDB stores them with the statement, but a statement cannot have both.
func removeInferredColumns(source *ast.CreateSource) bool {
	has := func(name string) bool {
		return slices.ContainsFunc(source.With, func(p ast.Property) bool { return strings.EqualFold(p.Name, name) })
	}
	before := len(source.Columns)
	source.Columns = slices.DeleteFunc(source.Columns, func(c ast.ColumnDef) bool {
		switch c.Constraint {
		case ast.KeyColumn, ast.PrimaryKeyColumn:
			return has("KEY_SCHEMA_ID")
		case ast.HeadersColumn, ast.HeaderColumn:
			return false
		}
		return has("VALUE_SCHEMA_ID")
	})
	return len(source.Columns) < before
}

// stateful reports whether the plan has a step that keeps state. Such steps have types such as
// streamAggregateV1, streamStreamJoinV1 and tableSourceV2.
func (s *step) stateful() bool {
	if s.Plan.QueryPlan == nil {
		return true
	}
	d := json.NewDecoder(strings.NewReader(string(s.Plan.QueryPlan.PhysicalPlan)))
	for previous := any(nil); ; {
		token, err := d.Token()
		if err != nil {
			return false
		}
		kind, _ := token.(string)
		if kind = strings.ToLower(kind); previous == "@type" && (strings.Contains(kind, "table") || strings.Contains(kind, "join") || strings.Contains(kind, "aggregate")) {
			return true
		}
		previous = token
	}
}

// declaration returns a statement that declares the result of a query over its topic.
func (d *foreignSource) declaration(as *ast.CreateAs) string {
	columns := d.Schema
	if as.Kind == ast.TableKind {
		columns = strings.TrimSuffix(strings.ReplaceAll(columns+",", " KEY,", " PRIMARY KEY,"), ",")
	}
	with := fmt.Sprintf("KAFKA_TOPIC=%s, KEY_FORMAT=%s, VALUE_FORMAT=%s",
		ast.QuoteString(d.TopicName), ast.QuoteString(cmp.Or(d.Formats.KeyFormat.Format, "KAFKA")), ast.QuoteString(d.Formats.ValueFormat.Format))
	if w := d.WindowInfo; w != nil {
		with += ", WINDOW_TYPE=" + ast.QuoteString(w.Type)
		if seconds, _ := w.Size.Float64(); seconds > 0 {
			with += fmt.Sprintf(", WINDOW_SIZE='%.0f MILLISECONDS'", seconds*1000)
		}
	}
	for _, p := range as.With {
		if slices.Contains([]string{"TIMESTAMP", "TIMESTAMP_FORMAT", "KEY_DELIMITER", "VALUE_DELIMITER", "WRAP_SINGLE_VALUE"}, p.Name) {
			with += ", " + p.Name + "=" + ast.Format(p.Value)
		}
	}
	return fmt.Sprintf("CREATE %s %s (%s) WITH (%s);", as.Kind, ast.QuoteName(as.Name.Name), columns, with)
}
