package mqtt

import (
	"fmt"
	"math/rand/v2"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/moldau/moldau/connect/internal/conntest"
	"github.com/moldau/moldau/connect/sdk"
	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/peer"
)

type broker struct {
	*sdktest.Server
	conntest.Config
}

func mosquitto(t *testing.T, lines ...string) broker {
	peer.Heavy(t)
	t.Parallel()
	s := sdktest.Mosquitto(t, lines...)
	return broker{s, conntest.Config{"mqtt.server.uri": fmt.Sprint("tcp://127.0.0.1:", s.Port), "mqtt.topics": "t/#"}}
}

func (b broker) source(t *testing.T, properties string) *sdktest.Bench {
	return sdktest.New(t, Source(), b.With("mqtt.client.id=source "+properties))
}

func (b broker) sink(t *testing.T, properties string) *sdktest.Bench {
	return sdktest.New(t, Sink(), b.With(properties))
}

// tool runs mosquitto_pub or mosquitto_sub.
func (b broker) tool(t *testing.T, name, args string) string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), sdktest.MosquittoProgram(t, name), strings.Fields(fmt.Sprint("-h 127.0.0.1 -p ", b.Port, " ", args))...).CombinedOutput()
	if err != nil {
		t.Fatalf("%s %s: %v: %s", name, args, err, out)
	}
	return string(out)
}

// describe returns the topic and the payload of a source record.
func describe(r sdk.Record) string { return fmt.Sprintf("%s=%s", r.Key.Value, r.Value.Value) }

func expect(t *testing.T, records []sdk.Record, want ...string) {
	t.Helper()
	var got []string
	for _, r := range records {
		got = append(got, describe(r))
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}

// generate returns records with random keys and payloads, and their descriptions as MQTT messages.
func generate(seed uint64, n int) (records []sdk.Record, want []string) {
	random := rand.New(rand.NewPCG(seed, 0))
	records = conntest.Numbered("t", n)
	for i := range records {
		key := fmt.Sprint(i, "/", strings.NewReplacer("\r\n", "", "\x00", "").Replace(conntest.Text(random)))
		payload := conntest.Bytes(random, []int{1, 100, 200, 200, 200, 20_000, 80_000}[random.IntN(7)])
		records[i].Key.Value, records[i].Value.Value = key, payload
		want = append(want, "t/"+key+"="+string(payload))
	}
	return records, want
}

// Generated messages pass through a sink and a source that are each killed a hundred times. Every
// message arrives unchanged, and the first arrivals are in order.
func TestRoundTripWithKills(t *testing.T) {
	for seed, properties := range []string{"mqtt.version=3.1.1 mqtt.qos=1", "mqtt.version=3.1.1 mqtt.qos=2", "mqtt.version=5 mqtt.qos=1", "mqtt.version=5 mqtt.qos=2"} {
		t.Run(properties, func(t *testing.T) {
			b := mosquitto(t)
			bench := b.source(t, properties)
			bench.Open().Close()
			records, want := generate(uint64(seed), 2000)
			sink := b.sink(t, properties+" mqtt.topic=${topic}/${key}")
			sink.Strict = true
			sink.KillSink(records, 100, uint64(seed))

			random, seen, next := rand.New(rand.NewPCG(uint64(seed), 1)), map[string]bool{}, 0
			s, kills := bench.Open(), 0
			for polls := 0; next < len(want); polls++ {
				polled, err := s.Task.Poll(t.Context())
				if check(t, err); polls > 50*len(want) || len(polled) == 0 && !pending(t, s) {
					t.Fatalf("only %d messages arrived", next)
				}
				dies := kills < 100 && len(polled) > 0
				if dies { // Kafka has stored only some records
					polled = polled[:random.IntN(min(len(polled), 15))]
				}
				for _, r := range polled {
					if s.Store(&r); r.Topic == "" || seen[describe(r)] {
						continue
					}
					if next == len(want) || describe(r) != want[next] {
						t.Fatalf("message %d is %.50q", next, describe(r))
					}
					seen[want[next]], next = true, next+1
				}
				if !dies || random.IntN(3) > 0 {
					check(t, s.Task.Commit(t.Context(), s.Offsets))
				}
				if dies {
					_ = s.Task.(*source).conn.socket.Close() // without DISCONNECT
					s.Close()
					s, kills = bench.Open(), kills+1
				}
			}
			if s.Close(); kills != 100 {
				t.Errorf("killed the source %d times", kills)
			}
		})
	}
}

// pending waits for data from the broker.
func pending(t *testing.T, s *sdktest.Source) bool {
	c := s.Task.(*source).conn
	if c == nil {
		return true
	}
	arrived, err := c.await(t.Context(), c.timeout)
	return arrived && err == nil
}

func TestMosquittoTools(t *testing.T) {
	b := mosquitto(t)
	s := b.source(t, "mqtt.topics=t/+/x,u/# mqtt.qos=2").Open()
	defer s.Close()
	b.tool(t, "mosquitto_pub", "-q 1 -t t/1/y -m other")
	b.tool(t, "mosquitto_pub", "-V 5 -q 2 -t t/1/x -m one -D publish user-property unit C -D publish content-type text/plain")
	b.tool(t, "mosquitto_pub", "-q 0 -t u -n")
	records := s.Read(2)
	expect(t, records, "t/1/x=one", "u=")
	headers := map[string]any{}
	for _, h := range records[0].Headers {
		headers[h.Name] = h.Value
	}
	if got := fmt.Sprint(headers); got != "map[mqtt.content.type:text/plain mqtt.duplicate:false mqtt.message.id:1 mqtt.qos:2 mqtt.retained:false unit:C]" {
		t.Error(got)
	}

	records = conntest.Numbered("r", 3)
	records[0].Headers = []sdk.Header{{Name: "unit", Data: sdk.Data{Value: "C"}}}
	records[2].Key, records[2].Value = records[1].Key, sdk.Data{} // deletes the retained message
	check(t, b.sink(t, "mqtt.topic=r/${key} mqtt.retained.enabled=true mqtt.headers.enabled=true").TryPut(records))
	check(t, b.sink(t, "mqtt.topic=r/end mqtt.retained.enabled=true mqtt.qos=0").TryPut(conntest.Schemaless("r", "end")))
	if got := b.tool(t, "mosquitto_sub", "-V 5 -t r/0 -t r/1 -t r/end -C 2 -W 60 -F %t|%p|%P"); got != "r/0|{\"id\":0}|unit:C\nr/end|end|\n" {
		t.Errorf("got %q", got)
	}
}

// A restart repeats no retained message, a removed filter stops its messages, and the source
// subscribes again if the broker has lost the session.
func TestSession(t *testing.T) {
	for _, version := range []string{"3.1.1", "5"} {
		t.Run(version, func(t *testing.T) {
			b := mosquitto(t, "persistence false")
			b.tool(t, "mosquitto_pub", "-q 1 -r -t a -m retained")
			bench := b.source(t, "mqtt.topics=a,b mqtt.version="+version)
			s := bench.Open()
			expect(t, s.Read(1), "a=retained")
			s.Close()
			s = bench.Open()
			b.tool(t, "mosquitto_pub", "-q 1 -t b -m 1")
			expect(t, s.Read(1), "b=1")
			s.Close()
			bench.Config["mqtt.topics"] = "c"
			s = bench.Open()
			defer s.Close()
			b.tool(t, "mosquitto_pub", "-q 1 -t b -m 2")
			b.tool(t, "mosquitto_pub", "-q 1 -t c -m 3")
			expect(t, s.Read(1), "c=3")
			b.Stop()
			_, err := s.Task.Poll(t.Context())
			if err == nil { // it has read the response to a ping
				_, err = s.Task.Poll(t.Context())
			}
			if !sdk.IsRetriable(err) {
				t.Fatalf("got %v", err)
			}
			b.Start()
			s.Wait()
			b.tool(t, "mosquitto_pub", "-q 1 -t c -m 4")
			expect(t, s.Read(1), "c=4")
			s.Close()
			s = bench.Open() // the report survives a restart
			defer s.Close()
			s.Wait()
			if got := fmt.Sprint(bench.Problems()); !strings.Contains(got, "lost the session") {
				t.Errorf("the status is %s", got)
			}
		})
	}
}

// Two tasks divide a shared subscription, and only the first task receives the other filter.
func TestSharedSubscription(t *testing.T) {
	b := mosquitto(t)
	var sources []*sdktest.Source
	for id := range 2 {
		bench, task := b.source(t, ""), conntest.Task(Source(), b.With("mqtt.topics=$share/g/t/+,plain"))
		task.ID = id
		opened, err := openSource(t.Context(), task)
		check(t, err)
		sources = append(sources, &sdktest.Source{Bench: bench, Task: opened})
		defer sources[id].Close()
	}
	b.tool(t, "mosquitto_pub", "-q 1 -t plain -m p")
	check(t, b.sink(t, "mqtt.client.id=sink mqtt.topic=t/${key}").TryPut(conntest.Numbered("t", 100)))
	seen := map[string]bool{}
	for _, r := range append(sources[0].Read(51), sources[1].Read(50)...) {
		seen[describe(r)] = true
	}
	if len(seen) != 101 {
		t.Errorf("got %d different messages", len(seen))
	}
}

// After tasks.max is lowered, the first task receives the queue of a removed task, and all later
// messages. A task that returns subscribes again.
func TestRemovedTask(t *testing.T) {
	for _, version := range []string{"3.1.1", "5"} {
		t.Run(version, func(t *testing.T) {
			b := mosquitto(t)
			var clock fakes.Clock
			bench := b.source(t, "")
			open := func(id, tasks int) *sdktest.Source {
				task := conntest.Task(Source(), b.With(fmt.Sprint("mqtt.topics=$share/g/t/+ mqtt.version=", version, " tasks.max=", tasks)))
				task.ID, task.Now = id, clock.Now
				task.Config, _ = sdk.NewConfig(append(Source().Config, sdk.Key{Name: "tasks.max", Type: sdk.Number}), task.Config.Map())
				task.Offset = func(p map[string]any) map[string]any { return bench.Offsets[sdk.PartitionKey(p)] }
				task.Offsets = func() (all []sdk.Offset) {
					if p := (map[string]any{"client.id": "moldau-test-1"}); task.Offset(p) != nil {
						all = append(all, sdk.Offset{Partition: p})
					}
					return all
				}
				opened, err := openSource(t.Context(), task)
				check(t, err)
				return &sdktest.Source{Bench: bench, Task: opened}
			}
			publish := func() {
				check(t, b.sink(t, "mqtt.client.id=sink mqtt.topic=t/${key}").TryPut(conntest.Numbered("t", 100)))
			}
			for id := range 2 {
				s := open(id, 2)
				s.Wait()
				s.Close()
			}
			publish()
			s := open(0, 1)
			s.Read(100)
			publish()
			s.Read(100)
			check(t, s.Task.Commit(t.Context(), bench.Offsets))
			stored := bench.Offsets[sdk.PartitionKey(map[string]any{"client.id": "moldau-test-1"})]
			clock.Advance(drainTime)
			if s.Wait(); len(bench.Offsets) != 1 {
				t.Errorf("the offsets are %v", bench.Offsets)
			}
			s.Close()
			bench.Offsets[sdk.PartitionKey(map[string]any{"client.id": "moldau-test-1"})] = stored // as if the deletion was lost
			s = open(1, 2)
			defer s.Close()
			publish()
			s.Read(50)
		})
	}
}

// The status reports the messages that Mosquitto drops when its queue is full.
func TestDroppedMessages(t *testing.T) {
	b := mosquitto(t, "max_queued_messages 200")
	bench := b.source(t, "mqtt.version=3.1.1")
	s := bench.Open()
	defer s.Close()
	check(t, b.sink(t, "mqtt.client.id=sink").TryPut(conntest.Numbered("t", 300)))
	if s.Read(180); len(bench.Problems()) != 0 {
		t.Error(bench.Problems())
	}
	check(t, b.sink(t, "mqtt.client.id=sink").TryPut(conntest.Numbered("t", 1)))
	// The versions of Mosquitto keep different numbers of messages beyond the limit.
	for last := ""; last != `t={"id":0}`; {
		records := s.Read(1)
		last = describe(records[len(records)-1])
	}
	if !strings.Contains(fmt.Sprint(bench.Problems()), "probably dropped messages") {
		t.Errorf("the problems are %v", bench.Problems())
	}
}

func TestTLSAndPasswords(t *testing.T) {
	peer.Heavy(t)
	ca, pair := conntest.Certificates(t)
	passwords := conntest.File(t, nil)
	check(t, exec.Command(sdktest.MosquittoProgram(t, "mosquitto_passwd"), "-b", passwords, "ann", "secret").Run())
	b := mosquitto(t, "cafile "+ca, "certfile "+pair, "keyfile "+pair, "require_certificate true", "allow_anonymous false", "password_file "+passwords,
		"acl_file "+conntest.File(t, []byte("user ann\ntopic t/#\n")), "max_qos 1")
	conntest.WantProblem(t, Source(), b.Config, "mqtt.server.uri", "check the scheme")
	b.Config = b.With(fmt.Sprint("mqtt.server.uri=ssl://127.0.0.1:", b.Port))
	conntest.WantProblem(t, Source(), b.Config, "mqtt.server.uri", "certificate")
	conntest.WantProblem(t, Source(), b.With("mqtt.ssl.trust.store.path="+passwords), "mqtt.server.uri", "mqtt.ssl.trust.store.path")
	b.Config = b.With("mqtt.ssl.trust.store.path=" + ca + " mqtt.ssl.key.store.path=" + pair + " mqtt.username=ann mqtt.password=secret")
	conntest.WantProblem(t, Source(), b.With("mqtt.password=wrong"), "mqtt.username", "mqtt.password")
	conntest.WantProblem(t, Source(), b.With("mqtt.qos=2"), "mqtt.qos", "at most QoS 1")
	s := b.source(t, "").Open()
	defer s.Close()
	s.Wait() // a read that times out must not break the TLS connection
	s.Wait()
	check(t, b.sink(t, "").TryPut(conntest.Schemaless("t", "x")))
	expect(t, s.Read(1), "t=x")
	conntest.WantError(t, b.sink(t, "").TryPut(conntest.Schemaless("denied", "x")), "not authorized")
}

// The sink commits no message that the broker does not have, and rejects only invalid messages.
func TestCommitRule(t *testing.T) {
	b := mosquitto(t, "max_packet_size 1000")
	records := conntest.Numbered("t", 12)
	records[5].Key.Value, records[6].Key.Value, records[7].Key.Value, records[8].Value.Value = "#", nil, "\x00", make([]byte, 1000)
	up := true
	sdktest.Trial{
		Connector: Sink(), Config: b.With("mqtt.topic=t/${key} mqtt.retained.enabled=true"), Records: records, Unwritable: []int64{5, 6, 7, 8},
		Inject: func() { b.Stop(); up = false }, Heal: func() { b.Start(); up = true },
		Stored: func(r sdk.Record) bool {
			return up && b.tool(t, "mosquitto_sub", fmt.Sprint("-C 1 -W 60 -t t/", r.Offset)) == fmt.Sprintf("{\"id\":%d}\n", r.Offset)
		},
	}.Run(t)
}

// Mosquitto resumes a session after its restart, but without the shared subscriptions.
func TestSharedSubscriptionAfterRestart(t *testing.T) {
	b := mosquitto(t)
	b.tool(t, "mosquitto_pub", "-q 1 -r -t plain -m retained")
	bench := b.source(t, "mqtt.topics=$share/g/t,plain mqtt.version=3.1.1")
	s := bench.Open()
	expect(t, s.Read(1), "plain=retained")
	s.Close()
	b.Stop()
	b.Start()
	s = bench.Open()
	defer s.Close()
	b.tool(t, "mosquitto_pub", "-q 1 -t t -m 1")
	b.tool(t, "mosquitto_pub", "-q 1 -t plain -m 2")
	expect(t, s.Read(1)[:1], "t=1")
}
