package compat

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/moldau/moldau/serde/schema"
)

// Level is a compatibility level. It determines which versions of a subject must be able to read
// each other's data.
type Level string

// The compatibility levels. With Backward, the new schema can read data written with the old
// schema. With Forward, the old schema can read data written with the new schema. Full requires
// both. The transitive levels check every earlier version instead of only the latest.
const (
	None               Level = "NONE"
	Backward           Level = "BACKWARD"
	BackwardTransitive Level = "BACKWARD_TRANSITIVE"
	Forward            Level = "FORWARD"
	ForwardTransitive  Level = "FORWARD_TRANSITIVE"
	Full               Level = "FULL"
	FullTransitive     Level = "FULL_TRANSITIVE"
)

// Levels lists all levels in the order in which the API lists them.
var Levels = [...]Level{None, Backward, BackwardTransitive, Forward, ForwardTransitive, Full, FullTransitive}

// Valid reports whether l is a known level.
func (l Level) Valid() bool { return slices.Contains(Levels[:], l) }

// Transitive reports whether l checks every earlier version.
func (l Level) Transitive() bool { return strings.HasSuffix(string(l), "_TRANSITIVE") }

func (l Level) backward() bool { return strings.HasPrefix(string(l), "BACKWARD") }
func (l Level) forward() bool  { return strings.HasPrefix(string(l), "FORWARD") }
func (l Level) full() bool     { return strings.HasPrefix(string(l), "FULL") }

// Place is the location of a problem in one of the two schemas. Text describes the element at that
// location, or is "" if there is none.
type Place struct {
	Path string
	Text string
}

// Problem is a reason why one schema cannot read data written with another.
type Problem struct {
	Kind   string // the violated rule, such as READER_FIELD_MISSING_DEFAULT_VALUE
	Path   string // the location, as Confluent Schema Registry reports it
	Detail string // additional information for Avro, such as the field name

	New, Old Place  // the locations in the new and the older schema
	NewReads bool   // the new schema is the reader
	Older    int    // the index of the older schema
	format   format // the format of Confluent's message
}

// Check returns the problems that prevent newer from following olders, which must be in version
// order. As in Confluent Schema Registry, all problems refer to the latest older version that has
// any.
func Check(level Level, newer schema.Schema, olders []schema.Schema) []Problem {
	return check(level, newer, olders, false)
}

// CheckLenient is like Check with the LENIENT compatibility policy, which allows JSON Schemas to
// add and remove properties as most users expect.
func CheckLenient(level Level, newer schema.Schema, olders []schema.Schema) []Problem {
	return check(level, newer, olders, true)
}

func check(level Level, newer schema.Schema, olders []schema.Schema, lenient bool) []Problem {
	if level == None {
		return nil
	}
	for i, older := range slices.Backward(olders) {
		var problems []Problem
		if older.Type() != newer.Type() {
			problems = []Problem{{format: differentType, New: Place{Text: string(newer.Type())}, Old: Place{Text: string(older.Type())}}}
		} else {
			if level.forward() || level.full() {
				problems = canRead(older, newer, false, lenient)
			}
			if level.backward() || level.full() {
				problems = append(problems, canRead(newer, older, true, lenient)...)
			}
		}
		for p := range problems {
			problems[p].Older = i
		}
		if len(problems) > 0 || !level.Transitive() {
			return problems
		}
	}
	return nil
}

// canRead returns the reasons why reader cannot read data written with writer.
func canRead(reader, writer schema.Schema, newReads, lenient bool) []Problem {
	var found []finding
	switch r := reader.(type) {
	case *schema.AvroSchema:
		found = readAvro(r.Root, writer.(*schema.AvroSchema).Root)
	case *schema.JSONSchema:
		found = readJSON(r, writer.(*schema.JSONSchema), lenient)
	case *schema.ProtobufSchema:
		found = readProtobuf(r, writer.(*schema.ProtobufSchema))
	}
	problems := make([]Problem, len(found))
	for i, f := range found {
		p := Problem{Kind: f.kind, Path: f.path, Detail: f.detail, NewReads: newReads, format: f.format, New: f.reader, Old: f.writer}
		if !newReads {
			p.New, p.Old = p.Old, p.New
		}
		problems[i] = p
	}
	return problems
}

// finding is a problem in terms of reader and writer, before they are mapped to the new and old
// schema.
type finding struct {
	kind, path, detail string
	reader, writer     Place
	format             format
}

// format is the layout of a Confluent Schema Registry message.
type format uint8

const (
	avroFormat     format = iota // {errorType:'X', description:'…', additionalInfo:'…'}
	protobufFormat               // {errorType:"X", description:"…"}
	jsonFormat                   // {errorType:"X", description:"…'}, including the mismatched quote
	differentType
	plainText
)

// String formats the problem as in the verbose messages of Confluent Schema Registry.
func (p Problem) String() string {
	reader, writer := "old", "new"
	if p.NewReads {
		reader, writer = writer, reader
	}
	var text string
	switch p.format {
	case differentType:
		return "Incompatible because of different schema type"
	case plainText:
		return p.Detail
	case avroFormat:
		text = "{errorType:'" + p.Kind + "', description:'" + describeAvro(p) + "', additionalInfo:'" + p.Detail + "'}"
	case protobufFormat:
		text = `{errorType:"` + p.Kind + `", description:"` + describe(protobufMessages[p.Kind], p.Path) + `"}`
	case jsonFormat:
		text = `{errorType:"` + p.Kind + `", description:"` + describe(jsonMessages[p.Kind], p.Path) + `'}`
	}
	// User-defined names may contain words such as "reader", so the placeholders are control
	// characters.
	return strings.NewReplacer(readerMark, reader, writerMark, writer).Replace(text)
}

// Placeholders in a message for the reader schema and the writer schema.
const (
	readerMark = "\x01"
	writerMark = "\x02"
)

func describe(words, path string) string {
	return strings.Replace(words, "PATH", path, 1)
}

// Explain describes the conflicting parts of the two schemas in one sentence.
func (p Problem) Explain() string {
	if p.format == differentType {
		return fmt.Sprintf("the new schema is of type %s, the old one of type %s", p.New.Text, p.Old.Text)
	}
	side := func(name string, place Place) string {
		if place.Text == "" {
			return "the " + name + " schema has nothing there"
		}
		return "the " + name + " schema has " + place.Text + " at " + place.Path
	}
	cannot := "the old schema could not read new records"
	if p.NewReads {
		cannot = "the new schema could not read old records"
	}
	return p.Kind + ": " + cannot + ": " + side("new", p.New) + ", " + side("old", p.Old)
}

// oldSchemaMax is the maximum number of bytes of the older schema that a message quotes.
const oldSchemaMax = 10 << 10

// Messages formats problems as the API returns them with verbose=true: each problem in Confluent's
// wording, followed by the version and text of the older schema. versions holds the version numbers
// of olders. If it is nil, the version is omitted.
func Messages(problems []Problem, olders []schema.Schema, versions []int) []string {
	if len(problems) == 0 {
		return nil
	}
	var messages []string
	for _, p := range problems {
		messages = append(messages, p.String())
	}
	first := problems[len(problems)-1]
	if first.format == differentType {
		return messages
	}
	if len(versions) > first.Older {
		messages = append(messages, "{oldSchemaVersion: "+strconv.Itoa(versions[first.Older])+"}")
	}
	text := olders[first.Older].String()
	if len(text) <= oldSchemaMax {
		return append(messages, "{oldSchema: '"+text+"'}")
	}
	cut := oldSchemaMax
	for !utf8.RuneStart(text[cut]) {
		cut--
	}
	return append(messages, "{oldSchema: <truncated> '"+text[:cut]+"...'}")
}
