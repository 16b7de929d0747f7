package opensearch

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/internal/httpclient"
)

// responseBytesMax is the maximum size of a response. It allows 1 KiB for each document of the
// largest batch.
const responseBytesMax = 1 << 30

const inFlightKey = "max.in.flight.requests"

// Sink returns the connector that writes records as documents.
func Sink() *sdk.Connector {
	return &sdk.Connector{
		Name: "opensearch-sink", Classes: []string{
			"io.aiven.kafka.connect.opensearch.OpensearchSinkConnector", "io.confluent.connect.elasticsearch.ElasticsearchSinkConnector", "io.aiven.connect.elasticsearch.ElasticsearchSinkConnector",
		}, Kind: sdk.Sink,
		About: "writes documents to OpenSearch or Elasticsearch",
		Config: []sdk.Key{
			{Name: "connection.url", Type: sdk.List, Need: true, Group: "Server", Check: isAddress, Doc: "The server URLs, in the form http://host:port."},
			{Name: "connection.username", Group: "Server", Doc: "The user name for authenticating to the server."},
			{Name: "connection.password", Type: sdk.Password, Group: "Server", Doc: "The password for authenticating to the server."},
			{Name: "index.name.format", Default: "${topic}", Group: "Documents", Doc: "The index to write to. ${topic} is replaced with the record's topic in lowercase."},
			{Name: "topic.index.map", Type: sdk.List, Group: "Documents", Check: isIndexMap, Doc: "Index names for individual topics, in the form topic:index."},
			{Name: "key.ignore", Type: sdk.Bool, Default: "false", Group: "Documents", Doc: "Whether to use the topic, partition and offset as the document ID instead of the record's key."},
			{Name: "behavior.on.null.values", Default: "fail", OneOf: []string{"ignore", "delete", "fail"}, Group: "Documents", Doc: "How to handle tombstones."},
			{Name: "behavior.on.malformed.documents", Default: "fail", OneOf: []string{"ignore", "warn", "fail", "report"}, Group: "Documents", Doc: "How to handle documents that the server rejects. With fail, errors.tolerance applies."},
			{Name: "behavior.on.version.conflict", Default: "overwrite", OneOf: []string{"overwrite", "ignore", "warn", "fail", "report"}, Group: "Documents", Doc: "How to handle a record whose offset is lower than the version of its document, for example after partitions were added. With fail, errors.tolerance applies."},
			{Name: "write.method", Also: []string{"index.write.method"}, Default: "insert", OneOf: []string{"insert", "upsert"}, Group: "Documents", Doc: "How to write documents. With upsert, fields are merged into the existing document."},
			{Name: "batch.size", Type: sdk.Number, Default: "2000", Min: 1, Max: 1_000_000, Group: "Requests", Doc: "The maximum number of documents per request."},
			{Name: "bulk.size.bytes", Type: sdk.Number, Default: "5242880", Min: 1, Max: 1 << 30, Group: "Requests", Doc: "The maximum size of a request that contains more than one document, in bytes."},
			{Name: inFlightKey, Type: sdk.Number, Default: "5", Min: 1, Max: 1000, Group: "Requests",
				Doc: "The maximum number of concurrent requests per task. The records of a partition are sent one " +
					"request at a time."},
			{Name: "max.retries", Type: sdk.Number, Default: "5", Group: "Requests", Doc: "The maximum number of times to retry a request after a retriable error."},
			{Name: "retry.backoff.ms", Type: sdk.Number, Default: "100", Min: 1, Max: 600_000, Group: "Requests", Doc: "The time to wait before the first retry, in milliseconds. It doubles with each retry."},
			{Name: "read.timeout.ms", Type: sdk.Number, Default: "30000", Min: 1, Max: 3_600_000, Group: "Requests", Doc: "The maximum time to wait for a response, in milliseconds."},
		},
		NoEffect: []string{"schema.ignore", "topic.schema.ignore", "type.name", "max.buffered.records", "linger.ms",
			"flush.timeout.ms", "connection.timeout.ms", "flush.synchronously", "connection.compression"},
		Always: map[string]string{"compact.map.entries": "true", "drop.invalid.message": "false", "data.stream.enabled": "false", "data.stream.type": "none", "topic.key.ignore": "", "elastic.security.protocol": "PLAINTEXT"},
		Check:  check, Copy: copyOf,
		OpenSink: func(_ context.Context, t *sdk.Task) (sdk.SinkTask, error) { return newSink(t), nil },
	}
}

func copyOf(c *sdk.Config, topic string) sdk.Copy {
	if c.Bool("key.ignore") {
		return sdk.Copy{}
	}
	deletes := c.Lower("behavior.on.null.values") == "delete"
	return sdk.Copy{Mode: sdk.CopyModeOf(true, deletes), Name: "the index of " + topic}
}

func isAddress(value string) error {
	for _, one := range strings.Split(value, ",") {
		u, err := url.Parse(strings.TrimSpace(one))
		if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
			return errors.New("must have the form http://host:port or https://host:port")
		}
	}
	return nil
}

func isIndexMap(value string) error {
	for one := range strings.SplitSeq(value, ",") {
		if topic, index, _ := strings.Cut(strings.TrimSpace(one), ":"); topic == "" || index == "" {
			return fmt.Errorf("%q does not have the form topic:index", one)
		}
	}
	return nil
}

func newSink(t *sdk.Task) *sink {
	indexes := map[string]string{}
	for _, one := range t.Config.List("topic.index.map") {
		topic, index, _ := strings.Cut(one, ":")
		indexes[strings.TrimSpace(topic)] = strings.ToLower(strings.TrimSpace(index))
	}
	client := httpclient.New(httpclient.Options{Timeout: t.Config.Millis("read.timeout.ms"), Redirects: httpclient.FollowWrites})
	return &sink{Task: t, indexes: indexes, servers: t.Config.List("connection.url"), client: client, last: map[sdk.TopicPartition]string{}}
}

func check(ctx context.Context, c *sdk.Config) []sdk.Problem {
	s := newSink(&sdk.Task{Config: c})
	defer s.client.CloseIdleConnections()
	_, status, err := s.request(ctx, http.MethodGet, "/_cluster/health", nil)
	switch {
	case err != nil:
		return []sdk.Problem{{Key: "connection.url", Text: fmt.Sprintf("cannot reach the server: %v", err)}}
	case status == http.StatusUnauthorized || status == http.StatusForbidden:
		return []sdk.Problem{{Key: "connection.password", Text: "the server rejected the user name or password"}}
	}
	return nil
}

type sink struct {
	*sdk.Task
	servers []string
	indexes map[string]string // per-topic overrides of index.name.format
	client  *http.Client
	server  atomic.Int64 // counts the changes to the next server

	mu   sync.Mutex
	last map[sdk.TopicPartition]string // the index of each partition's last document, instead of its alias
}

// PutsMax implements sdk.Concurrent.
func (s *sink) PutsMax() int { return int(s.Config.Number(inFlightKey)) }

func (s *sink) lastIndex(from sdk.TopicPartition) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.last[from]
}

func (s *sink) setLastIndex(from sdk.TopicPartition, index string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.last[from] = index
}

// request sends a request to the current server. After a failure, the next request goes to the next
// server.
func (s *sink) request(ctx context.Context, method, path string, body []byte) (response []byte, status int, err error) {
	server := s.server.Load()
	req, err := http.NewRequestWithContext(ctx, method,
		strings.TrimSuffix(s.servers[server%int64(len(s.servers))], "/")+path, bytes.NewReader(body))
	if err != nil {
		return nil, 0, err
	}
	req.Header.Set("Content-Type", "application/x-ndjson")
	if user := s.Config.Text("connection.username"); user != "" {
		req.SetBasicAuth(user, s.Config.Text("connection.password"))
	}
	resp, err := s.client.Do(req)
	if err != nil {
		s.server.CompareAndSwap(server, server+1)
		return nil, 0, sdk.Retriable(err)
	}
	defer resp.Body.Close()
	if remedy := httpclient.ExplainRedirect(resp, "connection.url"); remedy != "" {
		return nil, 0, fmt.Errorf("the server returned %d: %s", resp.StatusCode, remedy)
	}
	if response, err = httpclient.ReadBody(resp.Body, responseBytesMax); err != nil {
		return nil, 0, sdk.Retriable(err)
	}
	return response, resp.StatusCode, nil
}

func (s *sink) Put(ctx context.Context, records []sdk.Record) error {
	var batch []*action
	size, written := 0, 0
	write := func() error {
		n, err := s.write(ctx, batch)
		batch, size, written = nil, 0, written+n
		return sdk.Partly(written, err)
	}
	for i := range records {
		a := s.newAction(&records[i])
		if len(batch) >= int(s.Config.Number("batch.size")) || len(batch) > 0 && size+a.size() > int(s.Config.Number("bulk.size.bytes")) {
			if err := write(); err != nil {
				return err
			}
		}
		batch, size = append(batch, a), size+a.size()
		if a.outcome == rejected { // the record may fail the task, so the later records must wait
			if err := write(); err != nil {
				return err
			}
		}
	}
	return write()
}

// write sends a batch, and then reports its skipped and rejected records in order. It returns the
// number of leading records that are complete.
func (s *sink) write(ctx context.Context, batch []*action) (int, error) {
	err := s.send(ctx, batch)
	for i, a := range batch {
		switch a.outcome {
		case pending:
			return i, err
		case skipped:
			s.Skip(*a.record, a.reason.Error())
		case rejected:
			if err := s.Reject(ctx, *a.record, a.reason); err != nil {
				return i, err
			}
		}
	}
	return len(batch), nil
}

// Flush does nothing, because Put waits for each response.
func (s *sink) Flush(context.Context) (map[sdk.TopicPartition]int64, error) { return nil, nil }

func (s *sink) Close() error { s.client.CloseIdleConnections(); return nil }
