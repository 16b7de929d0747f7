package validation

import (
	"encoding/hex"
	"encoding/pem"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/moldau/moldau/broker/storage/batch"
	"github.com/moldau/moldau/internal/httpclient/registryclient"
	"github.com/moldau/moldau/internal/protocol/schemaapi"
	"github.com/moldau/moldau/internal/testkit/ports"
	"github.com/moldau/moldau/internal/testkit/wait"
)

func TestRecords(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.cli("topic create t -c moldau.compression.validate=false" + payloads)
	s.contains(s.send(s.plain("t", "\x00\x00\x00\x00\x01")), "NOT_ENOUGH_REPLICAS@-1 schema validation cannot look up a schema: topic _schemas does not exist")
	s.withRegistry()
	id, foreign := s.register("t-value", "AVRO", `"string"`), s.register("other", "AVRO", `"int"`)
	good := id + "\x02a"
	for codec := range batch.CodecZstd + 1 {
		opts := batch.BuilderOptions{Compression: batch.Compression{Codec: codec}}
		for i, bad := range []string{"", id[:4], "plain text", foreign + "\x02", "\x00\xff\xff\xff\xff", id + "\x04a"} {
			all := []string{good, good, good}
			all[i%3] = bad
			s.expect(fmt.Sprintf("INVALID_RECORD@-1#%d record %[1]d ", i%3), s.batch("t", opts, values(all...)...))
		}
		s.expect(fmt.Sprintf("NONE@%d\n", 2*int(codec)), s.batch("t", opts, append(values(good), batch.NewRecord{})...))
	}

	s.cli("topic alter t -c moldau.schema.validation.mode=count-payload")
	s.expect("is not registered under subject t-value", s.plain("t", foreign))
	once := s.batch("t", batch.BuilderOptions{Producer: &batch.Producer{ID: 7}}, values(id)...)
	s.expect("NONE@10", once)
	s.cli("topic alter t -c moldau.schema.validation.mode=reject")
	s.expect("NONE@10", once) // it is in the log, so its retry must succeed
	metrics := s.get("http://" + s.node.HTTP + "/metrics")
	s.contains(metrics, `moldau_schema_violations_total{outcome="accepted",topic="t"} 1`+"\n")
	s.contains(metrics, `{client_id="careless",host="127.0.0.1",principal="User:ANONYMOUS",topic="t"} 32`)

	s.contains(s.try("topic create u -c moldau.schema.validate.payload=true"), "has no effect alone")
	s.contains(s.try("topic alter t -c errors.deadletterqueue.group.enable=true"), "must accept all records")
	s.checkSubjects()
}

// checkSubjects tests the strategies, aliases, soft deletion and GUIDs.
func (s *site) checkSubjects() {
	s.cli("topic create p -c confluent.key.schema.validation=true -c confluent.value.subject.name.strategy=" + schemaapi.TopicRecordName + payloads)
	id := s.register("p-shop.B", "PROTOBUF", `syntax="proto3"; package shop; message A {} message B { int32 n = 1; }`)
	s.expect("INVALID_RECORD@-1#1 ", s.plain("p", id+"\x02\x02", id+"\x00"))
	version, err := s.registry.Version(s.Context(), "p-shop.B", 1, false)
	s.must(err)
	guid, err := hex.DecodeString("01" + strings.ReplaceAll(version.GUID, "-", "") + "0202")
	s.must(err)
	record := batch.NewRecord{Value: []byte{8, 1}, Headers: []batch.RecordHeader{{Key: []byte("trace")}, {Key: []byte("__value_schema_id"), Value: guid}}}
	s.expect("NONE@0", s.batch("p", batch.BuilderOptions{}, record))
	s.expect("is not registered", s.plain("p", "\x01 is no known GUID"))

	record.Key = []byte(s.register("Key", "JSON", `{"title":"Key"}`) + "1")
	s.expect("under subject p-key", s.batch("p", batch.BuilderOptions{}, record))
	s.must(s.registry.Set(s.Context(), registryclient.Config, "p-key", map[string]any{"alias": "Key"}, false))
	s.expect("NONE@1", s.batch("p", batch.BuilderOptions{}, record))
	_, err = s.registry.DeleteSubject(s.Context(), "Key", false)
	s.must(err)
	s.cli("topic alter p -c confluent.key.subject.name.strategy=" + schemaapi.RecordName)
	s.expect("NONE@2", s.batch("p", batch.BuilderOptions{}, record))
}

func TestExternalRegistry(t *testing.T) {
	t.Parallel()
	other := newSite(t).withRegistry()
	target, err := url.Parse(other.registry.URL)
	other.must(err)
	var frozen sync.RWMutex
	proxy := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		frozen.RLock()
		defer frozen.RUnlock()
		if _, password, _ := r.BasicAuth(); password != "secret" {
			w.WriteHeader(http.StatusUnauthorized)
			return
		}
		r.Header.Del("Authorization")
		httputil.NewSingleHostReverseProxy(target).ServeHTTP(w, r)
	}))
	defer proxy.Close()
	s := newSite(t, "confluent.schema.registry.url=http://"+ports.Address(t)+","+proxy.URL, "confluent.basic.auth.user.info=broker:secret",
		"confluent.ssl.truststore.location="+other.file(string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: proxy.Certificate().Raw}))))
	s.registry = other.registry
	s.checkSubjects()
	s.cli("topic create t" + validated)
	s.cli("topic create free")
	known, fresh := s.register("t-value", "AVRO", `"int"`), s.register("t-value", "AVRO", `"long"`)
	s.expect("NONE@0", s.plain("t", known))

	func() {
		frozen.Lock()
		defer frozen.Unlock()
		s.contains(s.send(s.plain("t", fresh), s.plain("free", "text")), "the lookup has not finished yet\nNONE@0")
		s.contains(s.send(s.plain("t", known)), "NONE@1")
	}()
	s.expect("NONE@2", s.plain("t", fresh))

	proxy.Close()
	wait.Contains(t, timeout, "cannot reach the registry", func() string { return s.send(s.plain("t", "\x00\x00\x00\x00\x63")) })
	s.contains(s.send(s.plain("t", known, fresh)), "NONE@3")
	metrics := s.get("http://" + s.node.HTTP + "/metrics")
	for _, name := range []string{"lookups_failing", "unchecked_batches_total", "client_violations_total"} {
		if !regexp.MustCompile(`\nmoldau_schema_` + name + `\{.*\} [1-9]`).MatchString(metrics) {
			t.Errorf("moldau_schema_%s is zero or missing", name)
		}
	}
}
