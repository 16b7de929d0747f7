package sql_test

import (
	"bufio"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/coder/websocket"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/moldau/moldau/sql/internal/row"
)

func TestMediaTypes(t *testing.T) {
	c := newCluster(t)
	s := c.start(skipsBadRecords, "ksql.streams.auto.offset.reset=earliest", "ksql.streams.cache.max.bytes.buffering=0")
	s.run("CREATE STREAM typed (d DECIMAL(4,2), f DOUBLE, b BYTES, day DATE, at TIMESTAMP, m MAP<STRING, ARRAY<STRUCT<s STRING>>>) WITH (KAFKA_TOPIC='typed', VALUE_FORMAT='JSON', PARTITIONS=1);" +
		`INSERT INTO typed VALUES (1.5, 2e0, TO_BYTES('!', 'utf8'), '2024-02-29', '2024-02-29T01:02:03.004', MAP('k' := ARRAY[STRUCT(s := '"` + "\n" + `')]));` +
		"CREATE TABLE users (id INT PRIMARY KEY, age INT) WITH (KAFKA_TOPIC='users', VALUE_FORMAT='JSON', PARTITIONS=1);")
	must(t, c.ProduceSync(t.Context(), &kgo.Record{Topic: "users", Value: []byte(`{"age":99}`)}).FirstErr()) // no key, so not a row
	s.run("INSERT INTO users VALUES (1, 30); INSERT INTO users VALUES (1, 10);")
	const values = `[1.50,2.0,"IQ==","2024-02-29","2024-02-29T01:02:03.004",{"k":[{"S":"\"\u000a"}]}]`
	for accept, want := range map[string]string{
		"*/*": "}\n" + values + "\n", "application/json": "},\n" + values + "]\n", typeV1: `}},` + "\n" + `{"row":{"columns":` + values + "}},\n" + `{"finalMessage":"Query Completed"}]` + "\n",
	} {
		if _, text := s.post("/query-stream", accept, object{"sql": "SELECT * FROM typed;"}); !strings.HasSuffix(text, want) {
			t.Errorf("%s: got %s, want the suffix %s", accept, text, want)
		}
	}
	_, text := s.post("/query", "*/*", object{"ksql": "SELECT * FROM users WHERE age > ${age} EMIT CHANGES LIMIT 2;", "sessionVariables": object{"age": 18}})
	contains(t, text, "\"schema\":\"`ID` INTEGER, `AGE` INTEGER\"", `{"columns":[1,30]}`, `{"columns":[1,null],"tombstone":true}`, "Limit Reached")
	_, text = s.post("/query-stream", "application/vnd.ksql.v1+protobuf", object{"sql": "SELECT id FROM users EMIT CHANGES LIMIT 1;"})
	contains(t, text, "int32 ID = 1;", `"protobufBytes":"CAE="`)
}

func TestHTTP2(t *testing.T) {
	s := newCluster(t).start("ksql.max.concurrent.push.queries=1")
	s.run(clicks + "INSERT INTO clicks VALUES ('old', 0);")
	transport := s.Client.Transport.(*http.Transport).Clone()
	transport.Protocols = new(http.Protocols)
	transport.Protocols.SetUnencryptedHTTP2(true)
	s.Client.CloseIdleConnections()
	s.Client = &http.Client{Transport: transport}
	id, rows := s.push("SELECT * FROM clicks EMIT CHANGES;")
	contains(t, s.rows("SELECT * FROM clicks EMIT CHANGES;"), `"error_code":40003`)
	s.run("SHOW QUERIES;", id)

	body, input := io.Pipe()
	defer input.Close()
	go fmt.Fprintln(input, `{"target":"clicks"}`)
	resp, err := s.Client.Post(s.URL+"/inserts-stream", "text/plain", body)
	must(t, err)
	defer resp.Body.Close()
	acks := bufio.NewScanner(resp.Body)
	for i, page := range []string{"a", "b"} { // each row is acknowledged while the request is open
		fmt.Fprintf(input, "{\"page\":%q,\"`N`\":%d}\r\n", page, i)
		if want := fmt.Sprintf(`{"status":"ok","seq":%d}`, i); resp.ProtoMajor != 2 || !acks.Scan() || acks.Text() != want {
			t.Fatalf("%s: got %q, want %s", resp.Proto, acks.Text(), want)
		}
		if want := fmt.Sprintf("[%q,%d]", page, i); !rows.Scan() || rows.Text() != want {
			t.Fatalf("got %q, want %s", rows.Text(), want)
		}
	}
	fmt.Fprintln(input, `{"page":"c","m":1}`)
	acks.Scan()
	contains(t, acks.Text(), `"status":"error"`, `"seq":2`, "no column M")
	if status, text := s.post("/close-query", typeV1, object{"queryId": id}); status != http.StatusOK || rows.Scan() || acks.Scan() {
		t.Errorf("close-query: %s; then the row %q and the acknowledgment %q", text, rows.Text(), acks.Text())
	}
}

func TestWebSocket(t *testing.T) {
	s := newCluster(t).start()
	s.run(clicks)
	dial := func(query, origin string) (*websocket.Conn, error) {
		conn, _, err := websocket.Dial(t.Context(), s.URL+"/ws/query?request="+url.QueryEscape(`{"ksql":"`+query+`"}`), &websocket.DialOptions{HTTPClient: s.Client, HTTPHeader: http.Header{"Origin": {origin}}})
		return conn, err
	}
	expect := func(conn *websocket.Conn, want string) {
		t.Helper()
		_, message, err := conn.Read(t.Context())
		contains(t, fmt.Sprint(string(message), err), want)
	}
	conn, err := dial("SELECT n FROM clicks EMIT CHANGES LIMIT 1;", s.URL)
	must(t, err)
	expect(conn, `[{"name":"N","schema":{"type":"INTEGER"`)
	s.run("INSERT INTO clicks VALUES ('a', 7);")
	expect(conn, `{"row":{"columns":[7]}}`)
	expect(conn, "StatusNormalClosure")
	conn, err = dial("SELECT m FROM clicks;", s.URL)
	must(t, err)
	expect(conn, `"reason":"unknown column"`)
	expect(conn, "StatusUnsupportedData")
	if _, err := dial("SELECT n FROM clicks;", "http://other.example"); err == nil {
		t.Error("a page of another origin opened a WebSocket")
	}
}

// blockedSink stops reading at its first row.
type blockedSink struct{ blocked, release chan struct{} }

func (blockedSink) Warn(string) error { return nil }

func (blockedSink) Start() error { return nil }

func (s blockedSink) Row(row.Row, bool) error {
	close(s.blocked) // panics if the query delivers another row
	<-s.release
	return io.ErrClosedPipe
}

// A client that does not read holds up its own query, and no other.
func TestSlowClient(t *testing.T) {
	c := newCluster(t)
	s := c.start("ksql.streams.auto.offset.reset=earliest")
	s.run(clicks + totals + "INSERT INTO clicks VALUES ('a', 1); INSERT INTO clicks VALUES ('a', 1);")
	session := s.Engine.NewSession()
	stmts, err := session.ParseScript("SELECT * FROM clicks EMIT CHANGES;")
	must(t, err)
	q, err := session.Query(t.Context(), stmts[0])
	must(t, err)
	sink, done := blockedSink{make(chan struct{}), make(chan struct{})}, make(chan error)
	go func() {
		_, err := q.Run(t.Context(), sink)
		done <- err
	}()
	<-sink.blocked
	c.write("clicks", "a", `{"n":1}`)
	s.awaitRows("SELECT * FROM totals;", `["a",3]`)
	close(sink.release)
	if err := <-done; err != io.ErrClosedPipe {
		t.Errorf("got %v, want the sink's error", err)
	}
}
