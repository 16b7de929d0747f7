package ksqltest

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/moldau/moldau/sql/internal/ast"
	"github.com/moldau/moldau/sql/internal/catalog"
	"github.com/moldau/moldau/sql/internal/exec"
	"github.com/moldau/moldau/sql/internal/format"
	"github.com/moldau/moldau/sql/internal/parser"
	"github.com/moldau/moldau/sql/internal/plan"
	"github.com/moldau/moldau/sql/internal/setting"
	"github.com/moldau/moldau/streams"
)

// translation is a case that runs statements, feeds inputs to the queries, and checks the outputs.
type translation struct {
	Statements        []string
	Properties        Properties
	Topics            []Topic
	Inputs, Outputs   []Record
	ExpectedException *struct{ Type, Message string }
	Post              postConditions
}

// LoadTranslations reads a file of translation cases.
func LoadTranslations(path string) ([]Case, error) {
	variants, err := ReadVariants(path)
	cases := make([]Case, len(variants))
	for i, v := range variants {
		cases[i] = Case{File: path, Name: v.Name, Run: func() error {
			var t translation
			if err := json.Unmarshal(v.JSON, &t); err != nil {
				return err
			}
			return t.check()
		}}
		if !v.Enabled {
			cases[i].Skip = "the case is disabled"
		}
	}
	return cases, err
}

// check runs the case in strict mode. A case that must succeed also runs with the extensions,
// because they must not change the meaning of a statement that ksqlDB accepts. That holds for each
// revision of the planner.
func (t *translation) check() error {
	for revision := range plan.Newest + 1 {
		err := t.run(true, revision)
		if err != nil {
			return fmt.Errorf("in strict mode, in revision %d: %w", revision, err)
		}
		if t.ExpectedException != nil {
			continue
		}
		err = t.run(false, revision)
		if err != nil {
			return fmt.Errorf("without strict mode, in revision %d: %w", revision, err)
		}
	}
	return nil
}

// defaultPartitions is the partition count of a topic that a case uses without listing it.
const defaultPartitions = 4

// trial is one run of a translation case. It is also the planner's view of the cluster.
type trial struct {
	*translation
	env        plan.Env
	registry   *format.MemoryRegistry
	partitions map[string]int32
	written    map[string][]streams.Message // by statements and queries
	problems   []error                      // the records that queries skipped
}

// Topic implements plan.World.
func (r *trial) Topic(name string) (plan.TopicInfo, error) {
	n, ok := r.partitions[name]
	return plan.TopicInfo{Exists: ok, Partitions: n, Replicas: 1}, nil
}

// Schema implements plan.World.
func (r *trial) Schema(subject string, id int) (plan.SchemaInfo, error) {
	return plan.LookupSchema(r.registry, subject, id)
}

func (t *translation) newTrial(strict bool, revision plan.Revision) *trial {
	r := &trial{translation: t, registry: format.NewMemoryRegistry(), partitions: map[string]int32{}, written: map[string][]streams.Message{}}
	// The cases expect the rules of ksqlDB, which are the planner's default, and that bad records are skipped.
	settings := setting.Values{setting.BadRecords: setting.Skip}.With(setting.Values(t.Properties))
	r.env = plan.Env{Catalog: catalog.New(), World: r, Settings: settings, Strict: strict, Revision: revision}
	for _, topic := range t.Topics {
		r.partitions[topic.Name] = cmp.Or(topic.Partitions, 1)
	}
	return r
}

func (t *translation) run(strict bool, revision plan.Revision) error {
	r, pieces := t.newTrial(strict, revision), parser.Split(strings.Join(t.Statements, "\n"))
	if err := r.registerSchemas(pieces); err != nil {
		return err
	}
	expected := t.ExpectedException
	whileRunning := expected != nil && strings.Contains(expected.Type, "StreamsException")
	for i, piece := range pieces {
		err := r.execute(piece)
		// ksqlDB parses all statements first, so a syntax error may be in any of them.
		if expected != nil && !whileRunning && (i == len(pieces)-1 || err != nil && !r.parses(piece)) {
			return SameReason(err, expected.Message)
		}
		if err != nil {
			return fmt.Errorf("%s\n%w", piece.Text, err)
		}
	}
	err := r.runQueries()
	if whileRunning {
		if errors.Is(err, errStopped) {
			return nil
		}
		return cmp.Or(err, fmt.Errorf("no query failed, but ksqlDB reports: %s", expected.Message))
	}
	if err = cmp.Or(err, r.checkOutputs()); err != nil {
		return errors.Join(append([]error{err}, r.problems...)...)
	}
	return r.checkPost()
}

func (r *trial) parses(piece parser.Piece) bool {
	_, _, err := piece.Parse(parser.Options{Strict: true})
	return err == nil
}

func (r *trial) execEnv(app string) exec.Env {
	return exec.Env{App: app, Registry: r.registry, OnProblem: func(p exec.Problem) {
		r.problems = append(r.problems, fmt.Errorf("processing log: %w", p.Err))
	}}
}

func (r *trial) execute(piece parser.Piece) error {
	stmt, text, err := piece.Parse(parser.Options{Strict: r.env.Strict})
	if err != nil {
		return err
	}
	switch stmt := stmt.(type) {
	case *ast.InsertValues:
		return r.insert(stmt)
	case *ast.Query:
		_, err := plan.Select(r.env, stmt)
		return err
	case *ast.CreateSource:
		r.provideTopic(stmt)
		stmt.With = r.withoutTopicSize(stmt.With, "")
	case *ast.CreateAs:
		stmt.With = r.withoutTopicSize(stmt.With, stmt.Name.Name)
	}
	change, err := plan.Statement(r.env, stmt, text)
	if err != nil {
		return err
	}
	if topic := change.CreateTopic; topic != nil {
		r.partitions[topic.Name] = topic.Partitions
	}
	if change.Register {
		if err := exec.RegisterSchemas(change.Source, r.execEnv("")); err != nil {
			return err
		}
	}
	if r.env.Catalog = change.Catalog; change.Query != nil {
		r.env.Sequence++
	}
	return nil
}

// provideTopic creates the topic of a source if the statement declares columns or a record names the topic.
func (r *trial) provideTopic(stmt *ast.CreateSource) {
	name := property(stmt.With, "KAFKA_TOPIC")
	partitions, err := strconv.ParseInt(property(stmt.With, "PARTITIONS"), 10, 32)
	if err != nil {
		partitions = defaultPartitions
	}
	named := slices.ContainsFunc(slices.Concat(r.Inputs, r.Outputs), func(record Record) bool { return record.Topic == name })
	if _, exists := r.partitions[name]; !exists && (named || len(stmt.Columns) > 0) {
		r.partitions[name] = int32(partitions)
	}
}

// withoutTopicSize removes a valid PARTITIONS and REPLICAS if the topic exists. ksqlDB's runner
// leaves out the step that compares them with the topic, so some cases contradict their topics.
func (r *trial) withoutTopicSize(with []ast.Property, defaultTopic string) []ast.Property {
	if _, exists := r.partitions[cmp.Or(property(with, "KAFKA_TOPIC"), defaultTopic)]; !exists {
		return with
	}
	return slices.DeleteFunc(with, func(p ast.Property) bool {
		n, _ := strconv.Atoi(p.Value.Text)
		return n > 0 && (strings.EqualFold(p.Name, "PARTITIONS") || strings.EqualFold(p.Name, "REPLICAS"))
	})
}

func property(with []ast.Property, name string) string {
	if i := slices.IndexFunc(with, func(p ast.Property) bool { return strings.EqualFold(p.Name, name) }); i >= 0 {
		return with[i].Value.Text
	}
	return ""
}

func (r *trial) insert(stmt *ast.InsertValues) error {
	values, err := plan.Values(r.env, stmt)
	if err != nil {
		return err
	}
	m := streams.Message{Topic: values.Source.Topic, Time: values.Time}
	if m.Key, m.Value, err = exec.EncodeRow(values, r.execEnv("")); err == nil {
		r.written[m.Topic] = append(r.written[m.Topic], m)
	}
	return err
}

// codec returns the codec of a source on a topic.
func (r *trial) codec(topic string) (Codec, error) {
	for _, s := range r.env.Catalog.Sources() {
		if s.Topic == topic {
			return Codec{Source: s, Registry: r.registry, Inexact: r.Properties["use.exact.numeric.comparison"] == "false"}, nil
		}
	}
	return Codec{}, fmt.Errorf("no stream or table has the topic %s", topic)
}

func (r *trial) checkOutputs() error {
	var topics []string
	want := map[string][]Record{}
	for _, record := range r.Outputs {
		if want[record.Topic] == nil {
			topics = append(topics, record.Topic)
		}
		want[record.Topic] = append(want[record.Topic], record)
	}
	for _, topic := range topics {
		codec, err := r.codec(topic)
		if err != nil {
			return err
		}
		if err := codec.Compare(r.written[topic], want[topic], len(r.Inputs) == 0); err != nil {
			return err
		}
	}
	return nil
}
