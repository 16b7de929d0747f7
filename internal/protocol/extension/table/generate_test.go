package table

import (
	"flag"
	"fmt"
	"go/format"
	"os"
	"strconv"
	"strings"
	"testing"
)

var writeDocs = flag.Bool("write-docs", false, "regenerate the constants and docs/reference/protocol-extensions.md")

const pageHead = `# Protocol extensions

<!-- Generated from internal/protocol/extension/table by go generate. Do not edit. -->

This page lists the requests, tagged fields and records that Moldau adds to [Kafka's protocol](protocol.md). Kafka's clients need none of
them. Apache Kafka ignores a tagged field that it does not know, and so does a version of Moldau before the one in the column "Since".

Integers are big-endian. Nested structs have the field names of franz-go's package kmsg. Permissions are ACL operations, which are
enforced only if the cluster has an authorizer. The services' HTTP APIs, group protocols and state topics are not listed here.
`

var sections = []struct {
	kind                Kind
	title, where, about string
}{
	{Request, "Requests", "Identified by", "Only nodes send these requests, and ApiVersions does not list them."},
	{MessageTag, "Tagged fields of requests and responses", "Message",
		"Moldau's tags start at 10000. A number is unique only within one struct. DescribeCluster carries the requests that Kafka has no API for."},
	{Operation, "Operations", "Tagged field", "New operations use `TagOperation`. " +
		"The JSON bodies are the named Go types in `internal/protocol` and `broker`."},
	{ResourceType, "Config resource types", "Message", "Kafka's config requests also accept these types of resources."},
	{RecordTag, "Tagged fields of records", "Record",
		"Moldau adds no record types to the metadata log or to the coordinators' topics. The permission is that for reading the record. " +
			"The tags of ShareSnapshotValue are [listed with the requests](#tagged-fields-of-requests-and-responses) that also have them."},
	{Entry, "Metadata entries", "Tagged field", "An entry is a named value in the metadata log. The permission is that for reading or proposing it."},
	{Reserved, "Reserved values", "Field", "These values of Kafka's fields have a special meaning in Moldau."},
}

// value returns the value of a row as a Go literal.
func value(r *Row) string {
	switch {
	case r.Text != "":
		return strconv.Quote(r.Text)
	case r.Number > 1<<16:
		return fmt.Sprintf("0x%X", r.Number)
	}
	return strconv.FormatInt(r.Number, 10)
}

func page() []byte {
	b := []byte(pageHead)
	for _, s := range sections {
		b = fmt.Appendf(b, "\n## %s\n\n%s\n\n| %s | Value | Purpose | Encoding | Permission | Since |\n|---|---|---|---|---|---|\n", s.title, s.about, s.where)
		for _, r := range Rows() {
			if r.Kind == s.kind {
				b = fmt.Appendf(b, "| %s | `%s` | `%s` %s | %s | %s | %s |\n",
					strings.Join(r.Messages, ", "), strings.Trim(value(&r), `"`), r.Name, r.Purpose, r.Encoding, r.Permission, r.Since)
			}
		}
	}
	return b
}

// constants returns the source of package extension's constants. It omits the descriptions, so that
// a change of their wording does not recompile the broker.
func constants() ([]byte, error) {
	b := []byte("// Code generated from internal/protocol/extension/table by go generate; DO NOT EDIT.\n\npackage extension\n")
	for _, s := range sections {
		b = fmt.Appendf(b, "\n// %s.\nconst (\n", s.title)
		for _, r := range Rows() {
			if r.Kind == s.kind {
				b = fmt.Appendf(b, "%s = %s\n", r.Name, value(&r))
			}
		}
		b = append(b, ")\n"...)
	}
	return format.Source(b)
}

func TestGeneratedFilesAreCurrent(t *testing.T) {
	code, err := constants()
	if err != nil {
		t.Fatal(err)
	}
	for path, want := range map[string][]byte{"../constants.go": code, "../../../../docs/reference/protocol-extensions.md": page()} {
		if *writeDocs {
			err = os.WriteFile(path, want, 0o644)
			if err != nil {
				t.Fatal(err)
			}
		}
		got, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		if string(got) != string(want) {
			t.Errorf("%s is out of date: run go generate ./internal/protocol/extension/table", path)
		}
	}
}
