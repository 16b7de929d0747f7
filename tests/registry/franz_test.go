package registry

import (
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/moldau/moldau/internal/testkit/node"
)

// Every method of franz-go's unmodified registry client returns the expected result.
func TestFranzClient(t *testing.T) {
	r := start(t, node.Start(t, node.Options{}).Kafka, "schema.compatibility.level=backward")
	cl, err := sr.NewClient(sr.URLs(r.URL), sr.HTTPClient(&http.Client{Timeout: waitTimeout}))
	if err != nil {
		t.Fatal(err)
	}
	ctx := t.Context()
	// is compares a call's formatted result with the expected text.
	is := func(what, want string, got any, err error) {
		t.Helper()
		if text := fmt.Sprint(got); err != nil || text != want {
			t.Errorf("%s: %v %v, want %s", what, text, err, want)
		}
	}
	rejected := func(what string, code int, err error) {
		t.Helper()
		if known := (*sr.ResponseError)(nil); !errors.As(err, &known) || known.ErrorCode != code {
			t.Errorf("%s: %v, want code %d", what, err, code)
		}
	}
	const item, more = `{"type":"record","name":"Item","fields":[]}`, `{"type":"record","name":"Item","fields":[{"name":"n","type":"int","default":0}]}`
	const strict = `{"type":"record","name":"Item","fields":[{"name":"m","type":"int"}]}`

	types, err := cl.SupportedTypes(ctx)
	slices.Sort(types)
	is("types", "[AVRO PROTOBUF JSON]", types, err)
	one, err := cl.CreateSchema(ctx, "item", sr.Schema{Schema: item})
	is("create", "item 1 1", fmt.Sprint(one.Subject, " ", one.Version, " ", one.ID), err)
	two, err := cl.RegisterSchema(ctx, "item", sr.Schema{Schema: more}, -1, -1)
	is("register", "2", two, err)
	_, err = cl.CreateSchema(ctx, "item", sr.Schema{Schema: strict})
	rejected("incompatible schema", 40901, err)
	order, err := cl.CreateSchema(ctx, "order", sr.Schema{
		Schema:     `{"type":"record","name":"Order","fields":[{"name":"of","type":"Item"}]}`,
		References: []sr.SchemaReference{{Name: "Item", Subject: "item", Version: 1}}, SchemaMetadata: &sr.SchemaMetadata{Properties: map[string]string{"owner": "shop"}},
	})
	is("with a reference", "3 [{Item item 1}] map[owner:shop]", fmt.Sprint(order.ID, " ", order.References, " ", order.SchemaMetadata.Properties), err)
	proto, err := cl.CreateSchema(ctx, "proto", sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message M { string s = 1; }`})
	is("protobuf", "PROTOBUF", proto.Type, err)
	_, err = cl.CreateSchema(ctx, "json", sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object"}`})
	is("json", "<nil>", err, nil)

	is("contexts", "[.]", first(cl.Contexts(ctx)), nil)
	is("subjects", "[item json order proto]", first(cl.Subjects(ctx)), nil)
	is("subjects by prefix", "[item]", first(cl.Subjects(sr.WithParams(ctx, sr.SubjectPrefix("it")))), nil)
	is("by id", item, first(cl.SchemaByID(ctx, 1)).Schema, nil)
	is("text by id", more, first(cl.SchemaTextByID(ctx, 2)), nil)
	is("by guid", item, first(cl.SchemaByGUID(ctx, one.GUID)).Schema.Schema, nil)
	is("ids by guid", "[{. 1}]", first(cl.SchemaIDsByGUID(ctx, one.GUID)), nil)
	is("subjects by id", "[item]", first(cl.SubjectsByID(ctx, 1)), nil)
	is("versions by id", "[{item 2}]", first(cl.SchemaVersionsByID(ctx, 2)), nil)
	is("usages", "1", len(first(cl.SchemaUsagesByID(ctx, 1))), nil)
	is("versions", "[1 2]", first(cl.SubjectVersions(ctx, "item")), nil)
	is("latest", "2", first(cl.SchemaByVersion(ctx, "item", -1)).ID, nil)
	is("text by version", item, first(cl.SchemaTextByVersion(ctx, "item", 1)), nil)
	is("all schemas", "5", len(first(cl.AllSchemas(ctx))), nil)
	is("schemas of a subject", "2", len(first(cl.Schemas(ctx, "item"))), nil)
	is("lookup", "1", first(cl.LookupSchema(ctx, "item", sr.Schema{Schema: item})).Version, nil)
	is("referencing schemas", "order", first(cl.SchemaReferences(ctx, "item", 1))[0].Subject, nil)

	checked, err := cl.CheckCompatibility(sr.WithParams(ctx, sr.Verbose), "item", -2, sr.Schema{Schema: strict})
	is("compatible", "false true", fmt.Sprint(checked.Is, " ", strings.Contains(fmt.Sprint(checked.Messages), "READER_FIELD_MISSING_DEFAULT_VALUE")), err)
	levels := func(all []sr.CompatibilityResult) (text string) {
		for _, l := range all {
			text += fmt.Sprint(l.Level, " ", l.Err, " ")
		}
		return text
	}
	is("level", "BACKWARD <nil> ", levels(cl.Compatibility(ctx)), nil)
	is("set the level", "FULL <nil> ", levels(cl.SetCompatibility(ctx, sr.SetCompatibility{Level: sr.CompatFull}, "item")), nil)
	is("levels", "BACKWARD <nil> FULL <nil> ", levels(cl.Compatibility(ctx, sr.GlobalSubject, "item")), nil)
	is("reset the level", "FULL <nil> ", levels(cl.ResetCompatibility(ctx, "item")), nil)
	modes := func(all []sr.ModeResult) (text string) {
		for _, m := range all {
			text += fmt.Sprint(m.Mode, " ", m.Err, " ")
		}
		return text
	}
	is("mode", "READWRITE <nil> ", modes(cl.Mode(ctx)), nil)
	is("set the mode", "IMPORT <nil> ", modes(cl.SetMode(ctx, sr.ModeImport, "moved")), nil)
	moved, err := cl.CreateSchemaWithIDAndVersion(ctx, "moved", sr.Schema{Schema: `"string"`}, 77, 5)
	is("an explicit id", "77 5", fmt.Sprint(moved.ID, " ", moved.Version), err)
	is("reset the mode", "IMPORT <nil> ", modes(cl.ResetMode(ctx, "moved")), nil)

	is("in a context", "1", first(cl.CreateSchema(sr.InContext(ctx, ".lab"), "x", sr.Schema{Schema: `"int"`})).ID, nil)
	is("contexts", "[. .lab]", first(cl.Contexts(ctx)), nil)
	is("subjects of a context", "[:.lab:x]", first(cl.Subjects(sr.InContext(ctx, ".lab"))), nil)

	rejected("delete a referenced schema", 42206, cl.DeleteSchema(ctx, "item", 1, sr.SoftDelete))
	is("delete a version", "<nil>", cl.DeleteSchema(ctx, "item", 2, sr.SoftDelete), nil)
	is("versions with deleted ones", "[1 2]", first(cl.SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), "item")), nil)
	is("delete it permanently", "<nil>", cl.DeleteSchema(ctx, "item", 2, sr.HardDelete), nil)
	is("versions", "[1]", first(cl.SubjectVersions(sr.WithParams(ctx, sr.ShowDeleted), "item")), nil)
	_, err = cl.DeleteSubject(ctx, "order", sr.HardDelete)
	rejected("permanent delete without a soft delete", 40405, err)
	is("delete a subject", "[1]", first(cl.DeleteSubject(ctx, "order", sr.SoftDelete)), nil)
	is("delete it permanently", "[1]", first(cl.DeleteSubject(ctx, "order", sr.HardDelete)), nil)
	lab := sr.InContext(ctx, ".lab")
	is("empty the context", "[1] [1]", fmt.Sprint(first(cl.DeleteSubject(lab, "x", sr.SoftDelete)), " ", first(cl.DeleteSubject(lab, "x", sr.HardDelete))), nil)
	is("delete it", "<nil>", cl.DeleteContext(ctx, ".lab"), nil)
	is("contexts", "[.]", first(cl.Contexts(ctx)), nil)

	calls(t, cl)
}

// first returns the result of a call that must not fail.
func first[T any](response T, err error) T {
	if err != nil {
		panic(err)
	}
	return response
}

// calls fails if the client has a method that this test does not cover.
func calls(t *testing.T, cl *sr.Client) {
	const known = 34 // including the helpers Do, Opts, OptValue and OptValues
	if n := reflect.TypeOf(cl).NumMethod(); n != known {
		t.Errorf("the client has %d calls, want %d: add the new calls to this test", n, known)
	}
}
