//go:build unix

package convert_test

import (
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/convert"
	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/internal/transform"
	"github.com/moldau/moldau/connect/sdk"
)

// BenchmarkPlugins times every converter, transform and predicate with each sample. It fails for a plugin whose
// required properties are not in its tables.
func BenchmarkPlugins(b *testing.B) {
	for _, s := range samples() {
		for _, kind := range convert.Kinds() {
			b.Run(kind.Name+"/"+s.name, func(b *testing.B) { benchmarkConverter(b, kind, s) })
		}
		for _, kind := range slices.Concat(transform.Kinds(), transform.Predicates()) {
			name := strings.TrimPrefix(path.Ext(kind.Class), ".")
			b.Run(name+"/"+s.name, func(b *testing.B) { benchmarkTransform(b, kind, name, s) })
		}
	}
}

// repeat runs an operation, and also reports the CPU time of the process, which a busy host distorts less.
func repeat(b *testing.B, operation func() error) {
	used := func() int64 {
		var u syscall.Rusage
		_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // the arguments are valid
		return u.Utime.Nano() + u.Stime.Nano()
	}
	b.ReportAllocs()
	before := used()
	for b.Loop() {
		err := operation()
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(used()-before)/float64(b.N), "cpu-ns/op")
}

func benchmarkConverter(b *testing.B, kind convert.Kind, s sample) {
	keys, d := map[string]string{}, s.data(s.fields)
	switch kind.Name {
	case "avro", "jsonschema", "protobuf":
		keys["schema.registry.url"] = fakeRegistry(b)
	case "json":
		keys["schemas.enable"] = fmt.Sprint(s.typed)
	case "cloudevents":
		d = sample{typed: true}.data(changeOf(s.fields))
	case "string", "simple":
	case "bytes":
		d = sdk.Data{Value: []byte(s.text())}
	default:
		d = sdk.Data{Value: int64(1)}
	}
	c, err := convert.New(kind.Name, keys, convert.Options{HTTP: &http.Client{}})
	if err != nil {
		b.Fatal(err)
	}
	written, err := c.Write(b.Context(), "t", d)
	if err != nil {
		b.Fatal(err)
	}
	b.Run("write", func(b *testing.B) {
		b.SetBytes(int64(len(written)))
		repeat(b, func() error {
			_, err := c.Write(b.Context(), "t", d)
			return err
		})
	})
	if kind.Name == "cloudevents" { // it only writes
		return
	}
	b.Run("read", func(b *testing.B) {
		b.SetBytes(int64(len(written)))
		repeat(b, func() error {
			_, err := c.Read(b.Context(), "t", written)
			return err
		})
	})
}

var transformProperties = map[string]string{
	"Cast":                  "spec=id:string",
	"DropHeaders":           "headers=h",
	"ExtractField":          "field=remark",
	"HeaderFrom":            "fields=sensor headers=s operation=move",
	"HoistField":            "field=all",
	"InsertField":           "topic.field=topic",
	"InsertHeader":          "header=n value.literal=v",
	"MaskField":             "fields=remark",
	"RegexRouter":           `regex=(\w+)\.(.*) replacement=$2`,
	"ReplaceField":          "exclude=remark renames=sensor:device",
	"SetSchemaMetadata":     "schema.name=Reading",
	"TimestampConverter":    "field=day target.type=Timestamp format=yyyy-MM-dd",
	"ValueToKey":            "fields=id",
	"ExtractNewRecordState": "add.fields=op",
	"EventRouter":           "table.expand.json.payload=true",
	"ByLogicalTableRouter":  `topic.regex=(\w+)\..* topic.replacement=$1.all`,
	"HasHeaderKey":          "name=h",
	"TopicNameMatches":      `pattern=plant\..*`,
}

func benchmarkTransform(b *testing.B, kind transform.Kind, name string, s sample) {
	config, prefix := map[string]string{"transforms": "x"}, "transforms.x."
	if strings.Contains(kind.Class, ".predicates.") {
		config["transforms.x.type"], config["transforms.x.predicate"], config["predicates"] = "Filter", "p", "p"
		prefix = "predicates.p."
	}
	config[prefix+"type"] = kind.Class
	if kind.Parts {
		config[prefix+"type"] += "$Value"
	}
	for key, value := range (conntest.Config{}).With(transformProperties[name]) {
		config[prefix+key] = value
	}
	chain, wrong := transform.Compile(config)
	if len(wrong) > 0 {
		b.Fatal(wrong)
	}
	fields := s.fields
	switch name {
	case "SetSchemaMetadata", "ByLogicalTableRouter": // they need a schema
		s.typed = true
	case "ExtractNewRecordState":
		fields = changeOf(fields)
	case "ExtractNewDocumentState":
		fields = changeOf(s.text())
	case "EventRouter":
		fields = changeOf(object{"id": "1", "aggregateid": "a", "aggregatetype": "reading", "payload": s.text()})
	}
	given := sdk.Record{
		Topic: "plant.readings", Time: time.UnixMilli(1700000000000), Headers: []sdk.Header{{Name: "h"}},
		Key: s.data(object{"id": "1"}), Value: s.data(fields),
	}
	var r sdk.Record
	repeat(b, func() error {
		r = given
		_, err := chain.Apply(&r)
		return err
	})
}

// changeOf returns the change event for an insert.
func changeOf(row any) object {
	source := object{"connector": "postgresql", "name": "plant", "db": "d", "lsn": int64(9), "ts_ms": int64(1500)}
	return object{"op": "c", "before": nil, "after": row, "source": source, "transaction": nil}
}
