package redis

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/peer"
	"github.com/moldau/moldau/internal/testkit/wait"
)

type node struct {
	*sdktest.Server
	conntest.Config
	t *testing.T
}

func start(t *testing.T, options ...string) node {
	peer.Heavy(t)
	s := sdktest.Redis(t, options...)
	return node{s, conntest.Config{"redis.host": "127.0.0.1", "redis.port": fmt.Sprint(s.Port)}, t}
}

// do runs a command on the server that owns its first argument. It waits while the server starts.
func (n node) do(args ...string) (reply any) {
	n.t.Helper()
	s, _, err := serverOf(conntest.Task(Sink(), n.Config).Config)
	must(n.t, err)
	c := &client{server: s}
	defer c.reset()
	wait.True(n.t, waitTimeout, "the expected state of the server", func() bool {
		replies, err := c.run(n.t.Context(), []keyed{{args[min(1, len(args)-1)], args}})
		if err == nil {
			reply, _ = replies[0].ToAny()
			err = errorOf(replies[0])
		}
		if hasCode(err, "LOADING") {
			return false
		}
		must(n.t, err)
		return true
	})
	return reply
}

// waitTimeout limits each wait. It is not a performance assertion.
const waitTimeout = 2 * time.Minute

func (n node) bench(properties string) *sdktest.Bench {
	return sdktest.New(n.t, Sink(), n.With(properties))
}

func pairs(reply any) map[string]string {
	out := map[string]string{}
	for pair := range slices.Chunk(reply.([]any), 2) {
		out[pair[0].(string)] = pair[1].(string)
	}
	return out
}

func (n node) entries(stream string) (all []map[string]string) {
	for _, entry := range n.do("XRANGE", stream, "-", "+").([]any) {
		all = append(all, pairs(entry.([]any)[1]))
	}
	return all
}

func (n node) expectIDs(stream string, want ...int) {
	n.t.Helper()
	var got []string
	for _, entry := range n.entries(stream) {
		got = append(got, entry["id"])
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		n.t.Errorf("stream %s has %v, want %v", stream, got, want)
	}
}

// generate returns a random object, and the text of its fields that are not null.
func generate(r *rand.Rand) (value map[string]any, text map[string]string) {
	value, text = map[string]any{"id": "x"}, map[string]string{"id": "x"}
	for _, name := range []string{"", "a", "ž \r\n", "*"}[r.IntN(4):] {
		s, b, n := conntest.Text(r), conntest.Bytes(r, 300), int64(r.Uint64())
		switch r.IntN(6) {
		case 0:
			value[name] = nil
		case 1:
			value[name], text[name] = s, s
		case 2:
			value[name], text[name] = b, string(b)
		case 3:
			value[name], text[name] = n, fmt.Sprint(n)
		case 4:
			value[name], text[name] = []any{n, true}, fmt.Sprintf("[%d,true]", n)
		case 5:
			value[name], text[name] = time.UnixMilli(1500), "1970-01-01T00:00:01.5Z"
		}
	}
	return value, text
}

// roundTrip writes generated records with a hundred kills for each type, and compares Redis with a
// model. The records include tombstones, and their timestamps are out of order.
func roundTrip(n node, seed uint64) {
	t, random := n.t, rand.New(rand.NewPCG(seed, 0))
	objects, texts := conntest.Numbered("t", 1500), conntest.Numbered("s", 1500)
	hashes, values, stream := map[string]map[string]string{}, map[string]any{}, []map[string]string{}
	for i := range objects {
		key := conntest.Text(rand.New(rand.NewPCG(seed, random.Uint64N(80))))
		objects[i].Key.Value, texts[i].Key.Value = key, []byte(key)
		objects[i].Time = objects[i].Time.Add(-time.Duration(random.IntN(50)) * time.Millisecond)
		if hashes[key] == nil {
			hashes[key] = map[string]string{}
		}
		if random.IntN(6) == 0 {
			objects[i].Value.Value, texts[i].Value.Value, values[key], hashes[key] = nil, nil, nil, nil
			continue
		}
		value, text := generate(random)
		b := conntest.Bytes(random, 2000)
		objects[i].Value.Value, texts[i].Value.Value, values[key], stream = value, b, string(b), append(stream, text)
		maps.DeleteFunc(hashes[key], func(name string, _ string) bool { _, given := value[name]; return given })
		maps.Copy(hashes[key], text)
	}
	n.bench("redis.type=STREAM").KillSink(objects, 100, seed)
	n.bench("redis.type=HASH").KillSink(objects, 100, seed)
	n.bench("redis.type=STRING").KillSink(texts, 100, seed)
	if got := n.entries("t"); !slices.EqualFunc(got, stream, maps.Equal) {
		t.Errorf("the stream has %d entries that differ from the %d records", len(got), len(stream))
	}
	for key, want := range hashes {
		if got := pairs(n.do("HGETALL", "t:"+key)); !maps.Equal(got, want) {
			t.Errorf("hash %q is %q, want %q", key, got, want)
		}
		if got := n.do("GET", "s:"+key); got != values[key] {
			t.Errorf("string %q is %.40q, want %.40q", key, got, values[key])
		}
	}
}

func TestRoundTripWithKills(t *testing.T) {
	t.Parallel()
	roundTrip(start(t), 1)
}

func TestCluster(t *testing.T) {
	t.Parallel()
	options := []string{"--cluster-enabled", "yes", "--cluster-port", "{free}"}
	a, b := start(t, options...), start(t, options...)
	a.do("CLUSTER", "ADDSLOTSRANGE", "0", "8000")
	b.do("CLUSTER", "ADDSLOTSRANGE", "8001", "16383")
	a.do("CLUSTER", "SET-CONFIG-EPOCH", "1")
	a.do("CLUSTER", "MEET", "127.0.0.1", fmt.Sprint(b.Port), pairs(b.do("CONFIG", "GET", "cluster-port"))["cluster-port"])
	for _, n := range []node{a, b} {
		wait.True(t, waitTimeout, "the expected state of the server", func() bool { return strings.Contains(n.do("CLUSTER", "INFO").(string), "cluster_state:ok") })
	}
	conntest.WantProblem(t, Sink(), a.Config, "redis.cluster", "must be true")
	cluster := node{a.Server, a.With("redis.cluster=true"), t}

	task, records := conntest.OpenSink(t, Sink(), cluster.With("redis.type=HASH redis.keyspace={b}")), conntest.Numbered("t", 2)
	must(t, task.Put(t.Context(), records[:1]))
	a.do("DEL", "{b}:0")
	for _, n := range []node{b, a} { // the slot moves while the task knows the old owner
		n.do("CLUSTER", "SETSLOT", fmt.Sprint(a.do("CLUSTER", "KEYSLOT", "b")), "NODE", b.do("CLUSTER", "MYID").(string))
	}
	b.do("CLUSTER", "BUMPEPOCH")
	wait.True(t, waitTimeout, "the expected state of the server", func() bool {
		err := task.Put(t.Context(), records[1:])
		if !sdk.IsRetriable(err) {
			must(t, err)
		}
		return err == nil
	})
	if got := b.do("HGET", "{b}:1", "id"); got != "1" {
		t.Errorf("got %v", got)
	}
	migrating(a, b, cluster)
	roundTrip(cluster, 2)
}

// A clustered database behind a proxy looks like one server, but the keys of a script must share a slot.
func TestClusterBehindProxy(t *testing.T) {
	t.Parallel()
	n := start(t, "--cluster-enabled", "yes", "--cluster-port", "{free}")
	n.do("CLUSTER", "ADDSLOTSRANGE", "0", "16383")
	wait.True(t, waitTimeout, "the expected state of the server", func() bool { return strings.Contains(n.do("CLUSTER", "INFO").(string), "cluster_state:ok") })
	n.do("ACL", "SETUSER", "default", "-cluster", "-info")
	records := conntest.Numbered("t", 3)
	must(t, n.bench("").TryPut(records[:2]))
	must(t, n.bench("").TryPut(records))
	n.expectIDs("t", 0, 1, 2)
	receipts := []sdk.Receipt{{From: records[0].From, Text: fmt.Sprintf(streamFormat, "t", 9, records[2].Time.UnixMilli()), Due: true}}
	must(t, conntest.OpenSink(t, Sink(), n.Config).(*sink).Verify(t.Context(), receipts))
	if receipts[0].Loss == "" {
		t.Error("a new task does not find the stored position")
	}
}

// Competing tasks append each record once, and a recreated topic is not mistaken for a repetition.
func TestStreamPositions(t *testing.T) {
	t.Parallel()
	n, records := start(t), conntest.Numbered("t", 6)
	var running sync.WaitGroup
	for size := 1; size <= 3; size++ {
		task := conntest.OpenSink(t, Sink(), n.Config)
		running.Go(func() {
			for batch := range slices.Chunk(records, size) {
				if err := task.Put(t.Context(), batch); err != nil {
					t.Error(err)
				}
			}
		})
	}
	running.Wait()
	records[0].Time, records[1].From.Partition = records[0].Time.Add(time.Hour), 1
	for range 2 {
		must(t, n.bench("").TryPut(records[:2]))
	}
	n.expectIDs("t", 0, 1, 2, 3, 4, 5, 0, 1)
	old := conntest.Numbered("recreated", 1)
	old[0].TopicID[7] = 2
	must(t, n.bench("").TryPut(old))
	old[0].TopicID[7] = 4
	if err := n.bench("").TryPut(old); !strings.Contains(fmt.Sprint(err), "the topic was recreated") {
		t.Errorf("an old record of a recreated topic: %v", err)
	}
	must(t, n.bench("redis.stream.maxlen=10").TryPut(conntest.Numbered("trimmed", 1000)))
	if got := n.do("XLEN", "trimmed").(int64); got < 10 || got > 200 {
		t.Errorf("the trimmed stream has %d entries", got)
	}
}

// In a pipeline, no script appends its records after an earlier script has failed.
func TestStreamPipeline(t *testing.T) {
	t.Parallel()
	n, records := start(t), conntest.Numbered("t", 3*scriptRecordsMax)
	for i := range records {
		records[i].TopicID[7] = 2
	}
	task := conntest.OpenSink(t, Sink(), n.Config).(*sink)
	if done, err := task.write(t.Context(), records); done != len(records) || err != nil {
		t.Fatalf("one round trip has written %d records: %v", done, err)
	}
	for i := range records { // the first script fails, and the others have newer records
		records[i].TopicID[7] = 4
		if i >= scriptRecordsMax {
			records[i].Time = records[i].Time.Add(24 * time.Hour)
		}
	}
	err := task.Put(t.Context(), records)
	if got := n.do("XLEN", "t").(int64); err == nil || got != int64(len(records)) {
		t.Errorf("the stream has %d entries: %v", got, err)
	}
}

func TestTimeToLive(t *testing.T) {
	t.Parallel()
	n := start(t)
	for _, kind := range []string{"STRING", "HASH"} {
		records := conntest.Numbered(kind, 2)
		records[1].Headers = []sdk.Header{{Name: "redis.key.ttl", Data: sdk.Data{Value: "900000"}}}
		must(t, n.bench("redis.key.ttl=9000 redis.type="+kind).TryPut(records))
		if a, b := n.do("TTL", kind+":0").(int64), n.do("TTL", kind+":1").(int64); a < 1 || a > 9000 || b <= 9000 {
			t.Errorf("%s: the keys expire in %d and %d seconds", kind, a, b)
		}
	}
}

// No fault of the server loses a record or sends a valid record to the dead letter queue.
func TestCommitRule(t *testing.T) {
	t.Parallel()
	n := start(t)
	run := func(text string) func() { return func() { n.do(strings.Fields(text)...) } }
	n.do("ACL", "SETUSER", "sink", "on", ">secret", "~*", "+@all")
	for name, fault := range map[string][2]func(){
		"full":     {run("CONFIG SET maxmemory 1"), run("CONFIG SET maxmemory 0")},
		"replicas": {run("CONFIG SET min-replicas-to-write 1"), run("CONFIG SET min-replicas-to-write 0")},
		"denied":   {run("ACL SETUSER sink -hset -set"), run("ACL SETUSER sink +@all")},
		"disabled": {run("ACL SETUSER sink off"), run("ACL SETUSER sink on")},
		"killed":   {n.Stop, func() { n.Start(); n.do("DBSIZE"); n.do("ACL", "SETUSER", "sink", "on", ">secret", "~*", "+@all") }},
	} {
		for _, kind := range []string{"STREAM", "HASH", "STRING"} {
			topic := name + kind
			trial := sdktest.Trial{
				Connector: Sink(), Config: n.With("redis.username=sink redis.password=secret redis.type=" + kind), Records: conntest.Numbered(topic, 9), Inject: fault[0], Heal: fault[1],
				Stored: func(r sdk.Record) bool {
					return n.do("EXISTS", fmt.Sprint(topic, ":", r.Offset)) == int64(1) || n.do("XLEN", topic).(int64) > r.Offset
				},
			}
			if kind == "HASH" {
				n.do("SET", topic+":5", "not a hash")
				trial.Records[6].Key.Value, trial.Records[7].Value.Value, trial.Unwritable = nil, "text", []int64{5, 6, 7}
			}
			if err := trial.Check(t); err != nil {
				t.Errorf("%s: %v", topic, err)
			}
		}
		n.expectIDs(name+"STREAM", 0, 1, 2, 3, 4, 5, 6, 7, 8)
	}
	err := conntest.OpenSink(t, Sink(), n.With("redis.wait.replicas=1 redis.wait.timeout=1")).Put(t.Context(), conntest.Numbered("unconfirmed", 1))
	conntest.WantError(t, err, "only 0 replicas")
}

func TestTLSAndPasswords(t *testing.T) {
	t.Parallel()
	ca, pair := conntest.Certificates(t)
	n := start(t, "--port", "0", "--tls-port", "{port}", "--tls-cert-file", pair, "--tls-key-file", pair, "--tls-ca-cert-file", ca, "--requirepass", "s@cret")
	n.Config = n.With(fmt.Sprintf("redis.uri=rediss://:s%%40cret@127.0.0.1:%d/3", n.Port))
	conntest.WantProblem(t, Sink(), n.Config, "redis.uri", "certificate")
	n.Config = n.With("redis.cacert=" + ca + " redis.key.file=" + pair)
	conntest.WantProblem(t, Sink(), n.With("redis.password=wrong"), "redis.password", "WRONGPASS")
	conntest.WantProblem(t, Sink(), n.With("redis.cluster=true"), "redis.cluster", "must be false")
	must(t, n.bench("").TryPut(conntest.Numbered("t", 2)))
	if n.expectIDs("t", 0, 1); !strings.Contains(n.do("INFO", "keyspace").(string), "db3:") {
		t.Error("the stream is not in database 3")
	}
}
