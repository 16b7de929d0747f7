package schema_test

import (
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"

	"github.com/moldau/moldau/serde/schema"
)

const editionSchema = `edition = "2023";
package shop;
option features.utf8_validation = NONE;
message Order {
  reserved old_name;
  reserved 20 to 22;
  int32 id = 1 [default = 7];
  string note = 2 [features.field_presence = IMPLICIT];
  string owner = 3 [features.field_presence = LEGACY_REQUIRED];
  repeated int32 counts = 4 [features.repeated_field_encoding = EXPANDED];
  Line line = 5 [features.message_encoding = DELIMITED];
  map<string, Line> lines = 6;
  State state = 7;
  oneof payment {
    string card = 8;
    bytes token = 9;
  }
  extensions 100 to 199;
  message Line { int64 cents = 1; }
}
enum State {
  option features.enum_type = CLOSED;
  reserved GONE;
  OPEN = 1;
}
extend Order { int32 priority = 100; }
`

// The text of an edition, its descriptor, and the texts that the registry stores for them all describe the same file.
func TestProtobufEditionsSurviveEveryForm(t *testing.T) {
	parse := func(text string) (*schema.ProtobufSchema, proto.Message) {
		t.Helper()
		s, err := schema.Parse(schema.Protobuf, text)
		if err != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		d, err := s.(*schema.ProtobufSchema).Descriptor()
		if err != nil {
			t.Fatalf("%v:\n%s", err, text)
		}
		return s.(*schema.ProtobufSchema), protodesc.ToFileDescriptorProto(d)
	}
	source, want := parse(editionSchema)
	encoded := source.Format("serialized")
	if strings.Contains(encoded, "edition =") {
		t.Fatalf("got no descriptor:\n%s", encoded)
	}
	decoded, _ := parse(encoded)
	// Version 0.5.0 stored reserved names as strings.
	stored, err := schema.ParseStored(schema.Protobuf, strings.Replace(source.String(), "old_name", `"old_name"`, 1))
	if err != nil {
		t.Fatal(err)
	}
	for _, text := range []string{source.String(), encoded, decoded.String(), stored.String()} {
		_, got := parse(text)
		if !proto.Equal(got, want) {
			t.Errorf("got %v\nwant %v\nfor %s", got, want, text)
		}
	}
}
