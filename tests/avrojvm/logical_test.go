package avrojvm_test

import (
	"encoding/hex"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"

	"github.com/moldau/moldau/connect/avro"
	"github.com/moldau/moldau/serde"
	"github.com/moldau/moldau/serde/schema"
	"github.com/moldau/moldau/tests/framework/kafkajvm"
)

var record = flag.Bool("record", false, "record the output of the Java programs in testdata")

// libraries lists the Java programs that write values of logical types.
var libraries = []struct {
	program string
	kind    schema.Type
	jars    func(testing.TB) kafkajvm.Jars
}{{"AvroValues", schema.Avro, kafkajvm.Avro}, {"ProtobufValues", schema.Protobuf, kafkajvm.Protobuf}}

// javaValue is a value that a Java library wrote.
type javaValue struct {
	codec           *serde.Codec
	displayed, text string // our JSON, and JSON with Java's own text for the value
	payload         []byte
}

func recorded(t *testing.T, program string, kind schema.Type) (values []javaValue, output string) {
	b, err := os.ReadFile("testdata/" + program + ".tsv")
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(b)) {
		parts := strings.Split(strings.TrimSpace(line), "\t")
		s, err := schema.Parse(kind, parts[0])
		if err != nil {
			t.Fatal(err)
		}
		v := javaValue{displayed: parts[1], text: parts[2]}
		if v.codec, err = serde.NewCodec(s); err != nil {
			t.Fatal(err)
		}
		if v.payload, err = hex.DecodeString(parts[3]); err != nil {
			t.Fatal(err)
		}
		values = append(values, v)
	}
	return values, string(b)
}

// TestJavaValuesAsJSON displays the values that Java wrote, and writes them back to the same bytes.
func TestJavaValuesAsJSON(t *testing.T) {
	for _, l := range libraries {
		values, _ := recorded(t, l.program, l.kind)
		for _, v := range values {
			if got, err := v.codec.ToJSON(v.payload); err != nil || string(got) != v.displayed {
				t.Errorf("%x is displayed as %s (%v), want %s", v.payload, got, err, v.displayed)
			}
			for _, text := range []string{v.displayed, v.text} {
				if got, err := v.codec.FromJSON([]byte(text)); err != nil || string(got) != string(v.payload) {
					t.Errorf("%s is written as %x (%v), want %x", text, got, err, v.payload)
				}
			}
		}
	}
}

// TestJavaValuesInConnect converts Java's Avro values to Connect and back. It writes them with the
// original schema, and with the derived schema that Avro files get.
func TestJavaValuesInConnect(t *testing.T) {
	values, _ := recorded(t, "AvroValues", schema.Avro)
	for _, v := range values {
		root := v.codec.Schema().(*schema.AvroSchema).Root
		s, err := avro.SchemaOf(root)
		if err != nil {
			t.Fatal(err)
		}
		value, err := avro.Read(root, s, v.payload)
		if err != nil {
			t.Fatal(err)
		}
		text, err := avro.Text(s)
		if err != nil {
			t.Fatal(err)
		}
		derived, err := schema.Parse(schema.Avro, text)
		if err != nil {
			t.Fatal(err)
		}
		for _, to := range []*schema.AvroType{root, derived.(*schema.AvroSchema).Root} {
			if got, err := avro.Append(nil, to, s, value); err != nil || string(got) != string(v.payload) {
				t.Errorf("%s is written as %x (%v), want %x", v.displayed, got, err, v.payload)
			}
			if got, want := fmt.Sprint(to.Fields[0].Type.Logical()), fmt.Sprint(root.Fields[0].Type.Logical()); got != want {
				t.Errorf("the logical type %s becomes %s", want, got)
			}
		}
	}
}

// TestJavaValuesInGo decodes Java's values to Go values and encodes them again, as Streams does.
func TestJavaValuesInGo(t *testing.T) {
	for _, l := range libraries {
		values, _ := recorded(t, l.program, l.kind)
		for _, v := range values {
			var into any = new(map[string]any)
			if l.kind == schema.Protobuf {
				into = new(proto.Message)
			}
			if err := v.codec.Unmarshal(v.payload, into); err != nil {
				t.Fatalf("%s: %v", v.displayed, err)
			}
			got, err := v.codec.Marshal(reflect.ValueOf(into).Elem().Interface())
			if strings.Contains(v.codec.Schema().String(), "big-decimal") && err == nil { // a big.Rat has no scale
				again := map[string]any{}
				if err = v.codec.Unmarshal(got, &again); fmt.Sprint(&again) == fmt.Sprint(into) {
					got = v.payload
				}
			}
			if err != nil || string(got) != string(v.payload) {
				t.Errorf("%s is written as %x (%v), want %x", v.displayed, got, err, v.payload)
			}
		}
	}
}

// TestJavaReadsOurValues passes our payloads to Java, and checks that the recorded output is current.
func TestJavaReadsOurValues(t *testing.T) {
	for _, l := range libraries {
		t.Run(l.program, func(t *testing.T) {
			jars := l.jars(t)
			program, err := filepath.Abs("testdata/" + l.program + ".java")
			if err != nil {
				t.Fatal(err)
			}
			if *record {
				if err := os.WriteFile("testdata/"+l.program+".tsv", []byte(jars.Run(t, "", program)), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			values, want := recorded(t, l.program, l.kind)
			var stdin strings.Builder
			for _, v := range values {
				payload, err := v.codec.FromJSON([]byte(v.displayed))
				if err != nil {
					t.Fatal(err)
				}
				stdin.WriteString(hex.EncodeToString(payload) + "\n")
			}
			if jars.Run(t, stdin.String(), program) != want {
				t.Error("the output of Java differs from the recorded output: run this test with -record")
			}
		})
	}
}
