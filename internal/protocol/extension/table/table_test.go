package table

import (
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// problems returns the violations of the table's rules.
func problems(rows []Row) (found []string) {
	version := regexp.MustCompile(`^\d+\.\d+\.\d+$`)
	owners := map[string]string{}
	for _, r := range rows {
		complete := r.Kind != 0 && len(r.Messages) > 0 && r.Purpose != "" && r.Encoding != "" && r.Permission != ""
		if !complete || !version.MatchString(r.Since) {
			found = append(found, r.Name+" lacks its kind, message, purpose, encoding, permission or version")
		}
		for _, message := range r.Messages {
			use := value(&r) + " in " + message
			if owners[use] != "" {
				found = append(found, fmt.Sprintf("%s and %s both use %s", owners[use], r.Name, use))
			}
			owners[use] = r.Name
			problem := messageProblem(&r, message)
			if problem != "" {
				found = append(found, r.Name+" "+problem)
			}
		}
	}
	return found
}

func messageProblem(r *Row, message string) string {
	switch {
	case r.Kind == Operation || r.Kind == Entry:
		if Find(message) == nil {
			return "names the unknown tag " + message
		}
		// The operations of a mirror carry record batches, which the envelope cannot hold.
		released := slices.Contains([]string{"0.3.0", "0.4.0", "0.5.0"}, r.Since)
		if r.Kind == Operation && !released && message != "TagOperation" && message != "TagMirror" {
			return "is a new operation, so it must use the envelope TagOperation"
		}
	case r.IsTag():
		return tagProblem(r.Number, message)
	}
	return ""
}

// handwritten lists the tagged structs that Moldau encodes without package kmsg, other than the
// metadata records. The generator of broker/metadata/metarecord checks the names of those.
var handwritten = []string{"DefaultPrincipalData", "ShareSnapshotValue", "ShareSnapshotValue.StateBatches", "StreamsGroupTopologyValue"}

// tagProblem checks a tag against Kafka's schema of the message, as package kmsg implements it.
func tagProblem(number int64, message string) string {
	if !strings.HasSuffix(message, "Record") && !slices.Contains(handwritten, message) {
		root, _, _ := strings.Cut(message, ".")
		sent := newMessage(root)
		tags := tagsAt(sent, message)
		if tags == nil {
			return "names " + message + ", which is not a struct with tagged fields"
		}
		// The decoder keeps only the fields that Kafka does not define as unknown tags.
		tags.Set(uint32(number), nil)
		received := newMessage(root)
		err := received.ReadFrom(sent.AppendTo(nil))
		if err != nil || tagsAt(received, message).Len() == 0 {
			return fmt.Sprintf("collides with Kafka's tag %d in %s", number, message)
		}
	}
	if number < TagMin {
		return fmt.Sprintf("has the number %d, but the tags below %d are reserved for Kafka", number, TagMin)
	}
	return ""
}

type codec interface {
	AppendTo([]byte) []byte
	ReadFrom([]byte) error
}

// newMessage returns an empty message in its newest version, or nil if kmsg has none with the name.
func newMessage(name string) codec {
	if name == "TxnMetadataValue" {
		return &kmsg.TxnMetadataValue{Version: 1}
	}
	for key := range int16(kmsg.MaxKey + 1) {
		request := kmsg.RequestForKey(key)
		if request == nil {
			continue
		}
		request.SetVersion(request.MaxVersion())
		switch name {
		case kmsg.NameForKey(key) + "Request":
			return request
		case kmsg.NameForKey(key) + "Response":
			return request.ResponseKind()
		}
	}
	return nil
}

// tagsAt returns the tags of the struct at a path, or nil. It adds an element to each empty array
// on the path.
func tagsAt(m codec, path string) *kmsg.Tags {
	if m == nil {
		return nil
	}
	v := reflect.ValueOf(m).Elem()
	for _, name := range strings.Split(path, ".")[1:] {
		v = v.FieldByName(name)
		if v.Kind() == reflect.Slice {
			if v.Len() == 0 {
				v.Set(reflect.MakeSlice(v.Type(), 1, 1))
			}
			v = v.Index(0)
		}
		if v.Kind() != reflect.Struct {
			return nil
		}
	}
	v = v.FieldByName("UnknownTags")
	if !v.IsValid() {
		return nil
	}
	return v.Addr().Interface().(*kmsg.Tags)
}

func TestTableIsValid(t *testing.T) {
	for _, problem := range problems(Rows()) {
		t.Error(problem)
	}
}

func TestInvalidRowsAreRejected(t *testing.T) {
	for _, c := range []struct {
		kind          Kind
		number        int64
		message, want string
	}{
		{MessageTag, 10400, "DescribeClusterRequest", "TagHealth and New both use 10400 in DescribeClusterRequest"},
		{RecordTag, 10000, "TopicRecord", "TagKafkaHash and New both use"},
		{Operation, 48, "TagOperation", "OpStoreReplace and New both use"},
		{Operation, 7, "TagHealth", "must use the envelope TagOperation"},
		{MessageTag, 1, "FetchRequest", "New collides with Kafka's tag 1 in FetchRequest"},
		{MessageTag, 0, "FetchResponse.Topics.Partitions", "New collides with Kafka's tag 0"},
		{RecordTag, 1, "PartitionRecord", "reserved for Kafka"},
		{MessageTag, 50, "FetchRequest", "reserved for Kafka"},
		{MessageTag, 10500, "FetchRequest.Partitions", "not a struct with tagged fields"},
		{MessageTag, 10500, "FetchRequests", "not a struct with tagged fields"},
		{0, 10500, "FetchRequest", "lacks its kind"},
	} {
		row := *Find("TagDrill")
		row.Name = "New"
		row.Since = "0.6.0"
		row.Kind = c.kind
		row.Number = c.number
		row.Messages = []string{c.message}
		got := problems(append(Rows(), row))
		if len(got) != 1 || !strings.Contains(got[0], c.want) {
			t.Errorf("%d in %s: got %q, want %q", c.number, c.message, got, c.want)
		}
	}
}
