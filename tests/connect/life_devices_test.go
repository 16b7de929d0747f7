package connect

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/moldau/moldau/connect/sdk/sdktest"
	"github.com/moldau/moldau/connect/sdk/sdktest/roundtrip"
	"github.com/moldau/moldau/internal/testkit/fakes"
	"github.com/moldau/moldau/internal/testkit/wait"
)

// mqttBroker is a Mosquitto on which the connector has a password, and the test is anonymous.
type mqttBroker struct {
	*system
	*sdktest.Server
}

func startMQTT(s *system) mqttBroker {
	passwords := filepath.Join(s.t.TempDir(), "passwords")
	setPassword := func(denied bool) {
		output(s.t, sdktest.MosquittoProgram(s.t, "mosquitto_passwd"), "-b", "-c", passwords, "moldau", fmt.Sprint("secret-", denied))
	}
	setPassword(false)
	b := mqttBroker{s, sdktest.Mosquitto(s.t, "password_file "+passwords)}
	s.set("mqtt.server.uri=tcp://127.0.0.1:%d mqtt.version=%s mqtt.qos=%s", s.network(b.Port).Port, s.pick("3.1.1", "5"), s.pick("1", "2"))
	s.set("mqtt.username=moldau mqtt.password=secret-false mqtt.connect.timeout.seconds=4 mqtt.keepalive.interval.seconds=5 key.converter=string value.converter=bytes")
	s.outage(roundtrip.Revoke, func(denied bool) {
		setPassword(denied)
		b.Stop()
		b.Start()
	}, "authorized", "password")
	return b
}

// tool returns a command of one of Mosquitto's clients.
func (b mqttBroker) tool(name, args string) *exec.Cmd {
	return exec.CommandContext(b.t.Context(), sdktest.MosquittoProgram(b.t, name), strings.Fields(fmt.Sprint("-h 127.0.0.1 -p ", b.Port, " ", args))...)
}

func (b mqttBroker) publish(topic string, rows ...fakes.Row) {
	command := b.tool("mosquitto_pub", "-q 2 -l -t "+topic)
	command.Stdin = strings.NewReader(b.lines(rows))
	b.check(command.Run())
}

// awaitSubscription waits until the source has subscribed. MQTT does not deliver earlier messages.
func (b mqttBroker) awaitSubscription(f *feed, topic string) {
	probe := b.newRow(fmt.Sprint("probe", b.serial))
	b.check(wait.Every(waitTimeout, 300*time.Millisecond, func() error {
		b.publish(topic, probe)
		return wait.Expect(slices.ContainsFunc(f.read(), func(row fakes.Row) bool { return row["id"] == probe["id"] }), "the source has not subscribed to %s", topic)
	}))
}

func mqttSource(s *system) {
	b := startMQTT(s)
	restore := b.Backup(s.t)
	share, topics := s.pick("", "$share/g/"), []string{"t0"}
	s.set("kafka.topic=%s mqtt.topics=%st0", s.trip.Name, share)
	var f *feed
	f = s.source(func(rows []fakes.Row) {
		if len(f.got) == 0 {
			b.awaitSubscription(f, "t0")
		}
		b.publish(s.pick(topics...), rows...)
	})
	s.on(roundtrip.Refilter, func() {
		topics = []string{"t0", fmt.Sprint("t", s.serial)}
		s.check(s.trip.Configure(s.t.Context(), role, map[string]string{"mqtt.topics": share + strings.Join(topics, ",")}))
		b.awaitSubscription(f, topics[1])
	})
	if share != "" { // Revoke restarts Mosquitto, which then drops the messages of shared subscriptions without a trace
		delete(s.Events, roundtrip.Revoke)
		s.on("restart", func() {
			s.check(s.trip.Settle(s.t.Context()))
			b.Stop()
			b.Start()
			b.awaitSubscription(f, "t0")
		})
	}
	s.Events[roundtrip.Restore] = func(ctx context.Context) error { // the copy does not have the session
		if err := s.trip.Settle(ctx); err != nil {
			return err
		}
		delivered := len(f.want)
		s.check(s.trip.Down(ctx, func(ctx context.Context) error {
			restore()
			return s.trip.Write(ctx)
		}))
		b.awaitSubscription(f, topics[len(topics)-1])
		err := s.trip.Settle(ctx, roundtrip.Loss{Causes: []string{"lost the session"}})
		f.want = f.want[:delivered]
		return err
	}
}

func mqttSink(s *system) {
	b := startMQTT(s)
	const session = "-q 1 -c -i reader -t #"
	s.check(b.tool("mosquitto_sub", session+" -E").Run())
	received, err := os.Create(filepath.Join(s.t.TempDir(), "received"))
	s.check(err)
	defer received.Close()
	reader := b.tool("mosquitto_sub", session)
	reader.Stdout = received
	s.check(reader.Start())
	s.t.Cleanup(func() { _ = reader.Wait() }) // the context has killed the process
	s.sink(atLeastOnce, func(string) []fakes.Row { return s.decode(s.readLines(received.Name())) })
}

// startRedis starts a durable server whose user has the privileges that the reference lists.
func startRedis(t *testing.T) *sdktest.Server {
	return sdktest.Redis(t, strings.Fields("--appendfsync always --repl-diskless-sync-delay 0 --user sink on >secret ~* +set +del +hset +hdel +hget +xadd +xtrim +expire +eval +info")...)
}

func (s *system) redis(server *sdktest.Server, command ...string) (reply string) {
	wait.For(s.t, waitTimeout, func() error {
		reply = output(s.t, sdktest.RedisCLI(s.t), append([]string{"-h", "127.0.0.1", "-p", fmt.Sprint(server.Port)}, command...)...)
		return wait.Expect(!strings.HasPrefix(reply, "LOADING"), "%s", reply)
	})
	return strings.TrimSpace(reply)
}

func redisSink(s *system) {
	server := startRedis(s.t)
	network := s.network(server.Port)
	mode, kind, script := latestByKey, "STRING", `for i, k in ipairs(redis.call('KEYS', ARGV[1] .. ':*')) do all[i] = redis.call('GET', k) end`
	if s.toss() {
		mode, kind, script = exactlyOnce, "STREAM", `for i, e in ipairs(redis.call('XRANGE', ARGV[1], '-', '+')) do all[i] = e[2][2] end`
	}
	s.set("redis.uri=redis://sink:secret@127.0.0.1:%d redis.timeout=5 redis.type=%s key.converter=string value.converter=string", network.Port, kind)
	s.sink(mode, func(topic string) []fakes.Row {
		return s.decode(s.redis(server, "EVAL", "local all = {} "+script+" return all", "0", topic))
	})
	replicate := func() *sdktest.Server {
		next := startRedis(s.t)
		s.redis(next, "REPLICAOF", "127.0.0.1", fmt.Sprint(server.Port))
		wait.True(s.t, waitTimeout, "the replica", func() bool {
			return strings.Contains(s.redis(server, "INFO", "replication"), fmt.Sprint(next.Port, ",state=online")) &&
				strings.Contains(s.redis(next, "INFO", "replication"), "master_link_status:up")
		})
		return next
	}
	s.reloads(func() func() {
		if kind == "STREAM" && s.toss() {
			return server.Backup(s.t)
		}
		next := replicate() // only streams have a history that survives a restart
		s.redis(next, "REPLICAOF", "NO", "ONE")
		wait.True(s.t, waitTimeout, "the copy", func() bool { return strings.Contains(s.redis(next, "INFO"), "aof_rewrite_in_progress:0") })
		return func() {
			server.Stop()
			server = next
			network.Switch(next.Port)
		}
	})
	s.outage(roundtrip.Revoke, func(denied bool) {
		sign := map[bool]string{true: "-", false: "+"}[denied]
		s.redis(server, "ACL", "SETUSER", "sink", sign+"set", sign+"xadd")
	}, "permission")
	s.on(roundtrip.Failover, func() { // the primary becomes a replica while the sink is connected to it
		next := replicate()
		s.check(s.trip.Write(s.t.Context()))
		s.redis(server, "FAILOVER", "TO", "127.0.0.1", fmt.Sprint(next.Port))
		wait.True(s.t, waitTimeout, "the promotion", func() bool {
			info := s.redis(next, "INFO")
			return strings.Contains(info, "role:master") && strings.Contains(info, "aof_rewrite_in_progress:0")
		})
		server = next
		network.Switch(next.Port)
	})
}
