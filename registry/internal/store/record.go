package store

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/moldau/moldau/serde/schema"
)

// Record is a record of the schemas topic. A nil Value is a tombstone.
type Record struct{ Key, Value []byte }

// Key types. Confluent Schema Registry has more, for features that this registry does not
// implement. Their records are left untouched.
const (
	keySchema        = "SCHEMA"
	keyConfig        = "CONFIG"
	keyMode          = "MODE"
	keyNoop          = "NOOP"
	keyDeleteSubject = "DELETE_SUBJECT"
	keyClearSubject  = "CLEAR_SUBJECT"
	keyContext       = "CONTEXT"
)

// recordKey is a decoded key. Compaction compares keys as bytes, so the order and presence of
// fields must match Confluent Schema Registry. Each key type is therefore encoded with its own
// struct.
type recordKey struct {
	Kind    string  `json:"keytype"`
	Subject *string `json:"subject"`
	Version int32   `json:"version"`
	Magic   int     `json:"magic"`
	Context string  `json:"context"`
}

func (k *recordKey) subject() string {
	if k.Subject == nil {
		return ""
	}
	return *k.Subject
}

func schemaKey(subject string, version int32) []byte {
	return encode(struct {
		Kind    string `json:"keytype"`
		Subject string `json:"subject,omitempty"`
		Version int32  `json:"version"`
		Magic   int    `json:"magic"`
	}{keySchema, subject, version, 1})
}

// subjectKey returns the key for settings or an event. An empty subject means the whole registry.
func subjectKey(kind, subject string) []byte {
	return encode(struct {
		Kind    string `json:"keytype"`
		Subject string `json:"subject,omitempty"`
		Magic   int    `json:"magic"`
	}{kind, subject, 0})
}

const tenant = "default"

// contextRecord returns the record that declares a context.
func contextRecord(context string) Record {
	type named struct {
		Kind    string `json:"keytype,omitempty"`
		Tenant  string `json:"tenant"`
		Context string `json:"context"`
		Magic   *int   `json:"magic,omitempty"`
	}
	zero := 0
	return Record{Key: encode(named{keyContext, tenant, context, &zero}), Value: encode(named{Tenant: tenant, Context: context})}
}

func noopKey() []byte {
	return encode(struct {
		Kind  string `json:"keytype"`
		Magic int    `json:"magic"`
	}{keyNoop, 0})
}

// Barrier returns a NOOP record that any instance may write. Its key differs from the key of
// Store.Noop, so that compaction does not replace the record that preserves the highest IDs.
func Barrier() Record {
	return Record{Key: []byte(`{"keytype":"NOOP","subject":"__barrier","magic":0}`), Value: []byte("{}")}
}

// noopValue is the value of a NOOP record. Confluent Schema Registry reads only the key. The value
// prevents an ID from being reused after its schema is permanently deleted.
type noopValue struct {
	MaxIDs map[string]int32 `json:"maxIds,omitempty"` // by context
}

// schemaValue is the record value for a subject version. Confluent Schema Registry writes md5 if
// the metadata is encrypted.
type schemaValue struct {
	Subject    string             `json:"subject,omitempty"`
	Version    int32              `json:"version"`
	ID         int32              `json:"id"`
	MD5        []byte             `json:"md5,omitempty"`
	Type       schema.Type        `json:"schemaType,omitempty"`
	References []schema.Reference `json:"references,omitempty"`
	Metadata   *schema.Metadata   `json:"metadata,omitempty"`
	Rules      *schema.RuleSet    `json:"ruleSet,omitempty"`
	Schema     string             `json:"schema,omitempty"`
	Deleted    bool               `json:"deleted"`
}

type deleteSubjectValue struct {
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitempty"`
}

type modeValue struct {
	Subject string `json:"subject,omitempty"`
	Mode    Mode   `json:"mode"`
}

// encode encodes JSON without HTML escaping, as Confluent Schema Registry does. Encoding the types
// of this package cannot fail.
func encode(v any) []byte {
	var b bytes.Buffer
	e := json.NewEncoder(&b)
	e.SetEscapeHTML(false)
	if err := e.Encode(v); err != nil {
		panic(fmt.Sprintf("encode a record: %v", err))
	}
	return bytes.TrimSuffix(b.Bytes(), []byte("\n"))
}

// record returns the topic record for a schema.
func (s *Schema) record() Record {
	return Record{Key: schemaKey(s.Subject, s.Version), Value: encode(schemaValue{
		Subject: s.Subject, Version: s.Version, ID: s.ID, MD5: s.md5, Type: s.Type, References: s.References,
		Metadata: s.Metadata, Rules: s.Rules, Schema: s.Text, Deleted: s.Deleted,
	})}
}
