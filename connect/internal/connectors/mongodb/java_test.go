package mongodb_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/moldau/moldau/connect/convert"
	mongosource "github.com/moldau/moldau/connect/internal/connectors/mongodb/source"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
)

func (d *database) lines(name string) []string {
	text, err := os.ReadFile(filepath.Join("testdata/peers", name))
	if err != nil {
		d.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(text)), "\n")
}

// script runs the command on each line of a file. An array of commands is a transaction.
func (d *database) script(name string) {
	for _, line := range d.lines(name) {
		if line[0] != '[' {
			d.do(d.parse(line))
			continue
		}
		d.transaction(true, d.parse("{all: "+line+"}").Get("all").Docs()...)()
	}
}

// matchesJava compares topics, keys, values and schemas with the records of Debezium and of MongoDB's
// connector. testdata/peers/run.sh describes how they were recorded.
func matchesJava(d *database) {
	names := []string{"default", "images", "fields", "stream", "extended", "simplified", "schema", "inferred"}
	benches, records := make([]*sdktest.Bench, len(names)), make([][]sdk.Record, len(names))
	d.script("before.jsonl")
	for i, name := range names {
		text := strings.NewReplacer("URI", d.uri, `\\`, `\`).Replace(strings.Join(d.lines(name+".properties"), "\n"))
		connector := mongosource.Native()
		if strings.Contains(text, "debezium") {
			connector = mongosource.Debezium()
		}
		benches[i] = d.bench(connector, strings.Split(text, "\n"), []string{"poll.interval.ms=20"})
		records[i] = catchUp(benches[i])
	}
	d.script("changes.jsonl")
	for i, name := range names {
		c := comparison{database: d, schemas: map[string]any{}}
		c.records(name, append(records[i], catchUp(benches[i])...))
	}
}

type comparison struct {
	*database
	schemas map[string]any // the last schema of each topic; the test data lists a schema only when it changes
}

func (c *comparison) records(name string, records []sdk.Record) {
	byTopic := map[string][]sdk.Record{}
	for _, r := range records {
		byTopic[r.Topic] = append(byTopic[r.Topic], r)
	}
	want := c.lines(name + ".txt")
	if len(records) != len(want) {
		c.Errorf("%s: %d records, Java has %d", name, len(records), len(want))
	}
	for i, line := range want {
		parts := strings.Split(line, "\t")
		where, got := fmt.Sprintf("%s.txt:%d", name, i+1), byTopic[parts[0]]
		if len(got) == 0 {
			c.Errorf("%s is missing", where)
			continue
		}
		c.data(where+" key", "key of "+parts[0], got[0].Key, parts[1])
		c.data(where+" value", parts[0], got[0].Value, parts[2])
		c.same(where+" partition", c.json(sdk.PartitionKey(got[0].SourcePartition)), c.json(parts[3]))
		byTopic[parts[0]] = got[1:]
	}
}

// variable matches the parts of JSON text inside an event that differ between runs: resume tokens, times,
// sessions and ports.
var variable = regexp.MustCompile(`82[0-9A-F]{30,}|127.0.0.1:\d+|` +
	`clusterTime[^}]*\}|commitTimestamp[^}]*\}|wallTime\\": [^}]*\}|\\"lsid\\": .*uid[^}]*\}|\\"id\\": \{\\"\$binary[^}]*\}|\\"uid\\": \{\\"\$binary[^}]*\}`)

func (c *comparison) json(text string) any {
	value, err := sdk.ParseJSON([]byte(text))
	if err != nil {
		c.Fatal(err)
	}
	return value
}

func (c *comparison) data(where, of string, got sdk.Data, text string) {
	whole, _ := c.json(text).(map[string]any)
	if whole["schema"] != nil {
		c.schemas[of] = whole["schema"]
	}
	value, err := sdk.JSON{DecimalsAsBytes: true}.Append(nil, got)
	if err != nil {
		c.Fatal(where, err)
	}
	c.same(where, c.json(string(value)), whole["payload"])
	if whole["payload"] != nil {
		schema, err := convert.AppendSchema(nil, got.Schema)
		if err != nil {
			c.Fatal(where, err)
		}
		c.same(where+" schema", c.json(string(schema)), c.schemas[of])
	}
}

// changing matches the fields whose values depend on the time or the session. Only their presence is
// compared.
var changing = regexp.MustCompile(`\.(ts_ms|ts_us|ts_ns|ord|wallTime|clusterTime|lsid|lsid\.id|txnNumber)$`)

// same reports each difference.
func (c *comparison) same(path string, got, want any) {
	a, isMap := got.(map[string]any)
	if b, ok := want.(map[string]any); ok && isMap {
		for name := range b {
			if _, there := a[name]; !there {
				c.Errorf("%s.%s is missing", path, name)
			}
		}
		for _, name := range sdk.SortedKeys(a) {
			c.same(path+"."+name, a[name], b[name])
		}
		return
	}
	list, isList := got.([]any)
	if b, ok := want.([]any); ok && isList && len(list) == len(b) {
		for i := range list {
			c.same(fmt.Sprintf("%s[%d]", path, i), list[i], b[i])
		}
		return
	}
	if want == nil && strings.HasSuffix(path, ".source.snapshot") {
		want = "false" // the field's default, which Java's converters write instead of null
	}
	text := func(v any) string { return variable.ReplaceAllString(fmt.Sprintf("%T %#v", v, v), "…") }
	if text(got) != text(want) && (got == nil || want == nil || !changing.MatchString(path)) {
		c.Errorf("%s:\n got %s\nJava %s", path, text(got), text(want))
	}
}
