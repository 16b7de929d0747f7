package config

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/moldau/moldau/internal/security/redact"
)

// ordered returns the pairs of properties in which Kafka requires the first not to exceed the
// second.
func ordered() [][2]string {
	pairs := [][2]string{
		{"replica.fetch.wait.max.ms", "replica.lag.time.max.ms"},
		{"replica.fetch.wait.max.ms", "replica.socket.timeout.ms"},
		{"group.share.max.size", "group.share.max.share.sessions"},
		{"group.share.min.record.lock.duration.ms", "group.share.record.lock.duration.ms"},
		{"group.share.record.lock.duration.ms", "group.share.max.record.lock.duration.ms"},
		{"group.share.min.delivery.count.limit", "group.share.delivery.count.limit"},
		{"group.share.delivery.count.limit", "group.share.max.delivery.count.limit"},
		{"group.share.min.partition.max.record.locks", "group.share.partition.max.record.locks"},
		{"group.share.partition.max.record.locks", "group.share.max.partition.max.record.locks"},
		{"group.streams.num.standby.replicas", "group.streams.max.standby.replicas"},
		{"group.streams.num.warmup.replicas", "group.streams.max.warmup.replicas"},
		{"group.streams.min.task.offset.interval.ms", "group.streams.task.offset.interval.ms"},
	}
	for _, kind := range []string{"group.consumer.", "group.share.", "group.streams."} {
		for _, what := range []string{"session.timeout.ms", "heartbeat.interval.ms", "assignment.interval.ms"} {
			pairs = append(pairs,
				[2]string{kind + "min." + what, kind + what}, [2]string{kind + what, kind + "max." + what},
				[2]string{kind + "min." + what, kind + "max." + what})
		}
	}
	return pairs
}

// crossCheck returns the conflicts between broker properties that are individually valid. It runs
// at startup and for every dynamic update.
func crossCheck(layers Layers) (wrong []string) {
	fail := func(format string, args ...any) { wrong = append(wrong, fmt.Sprintf(format, args...)) }
	num := func(name string) int64 { return layers.effective(table.byBroker[name]).Int }
	for _, pair := range ordered() {
		if low, high := num(pair[0]), num(pair[1]); low > high {
			fail("%s %d must not exceed %s %d", pair[0], low, pair[1], high)
		}
	}
	for _, kind := range groupTypes() {
		heartbeat, session := "group."+kind+".heartbeat.interval.ms", "group."+kind+".session.timeout.ms"
		if num(heartbeat) >= num(session) {
			fail("%s %d must be less than %s %d", heartbeat, num(heartbeat), session, num(session))
		}
	}
	text := func(name string) string { return layers.effective(table.byBroker[name]).Text }
	if text("moldau.audit.topic") != "" && text("moldau.audit.file") == "" {
		fail("moldau.audit.topic requires moldau.audit.file, because the topic is a copy of that file")
	}
	if idle, delay := num("connections.max.idle.ms"), num("connection.failed.authentication.delay.ms"); idle >= 0 && idle <= delay {
		fail("connections.max.idle.ms %d must be greater than connection.failed.authentication.delay.ms %d", idle, delay)
	}
	if c := ResolveConnectionLimits(layers); c.PerHost == 0 && len(c.Hosts) == 0 {
		fail("max.connections.per.ip is 0 and %s is empty: no client could connect", hostLimitsName)
	}
	for _, name := range []string{"offsets.topic.compression.codec", "share.coordinator.state.topic.compression.codec"} {
		if n := num(name); n < int64(CompressionNone) || n > int64(CompressionZstd) {
			fail("invalid value \"%d\" for %s: must be an int in [0,...,4]", n, name)
		}
	}
	if n, request := num("queued.max.request.bytes"), num("socket.request.max.bytes"); n > 0 && n < request {
		fail("queued.max.request.bytes %d must be at least socket.request.max.bytes %d", n, request)
	}
	const cleanerBytesMin = 1 << 20 // per thread
	if threads, buffer := num("log.cleaner.threads"), num("log.cleaner.dedupe.buffer.size"); threads < 1 || buffer/threads <= cleanerBytesMin {
		fail("log.cleaner.dedupe.buffer.size %d must exceed 1 MiB per cleaner thread, and log.cleaner.threads %d must be at least 1", buffer, threads)
	}
	if text(bundleStoreProperty) != "" && text("moldau.store.url") == "" {
		fail("moldau.replication.store.url requires moldau.store.url: if there is only one store, set only the latter")
	}
	if ResolveBackup(layers).Enabled && layers.effective(table.byBroker["moldau.store.url"]).Text == "" {
		fail("moldau.backup.enable requires moldau.store.url, such as s3://bucket/prefix or file:///path")
	}
	topic := ResolveTopic(layers)
	if err := topic.check(); err != nil {
		fail("%v", err)
	}
	return wrong
}

// extraChecks validates Moldau's own properties and some that Kafka does not validate.
func (l *loader) extraChecks(b *Broker) {
	if b.HTTPListen != "" {
		host, port, err := splitHostPort(b.HTTPListen)
		if err != nil {
			l.fail("invalid value for moldau.http.listen: %v", err)
		}
		for _, o := range b.Listeners {
			if err == nil && l.set("moldau.http.listen") && portClash([]Listener{o, {Host: host, Port: port}}) != nil {
				l.fail("moldau.http.listen (--http) is %s, which conflicts with listener %s: choose another port", b.HTTPListen, o)
			}
		}
	}
	if name := b.HTTPTLSListener; name != "" && !slices.ContainsFunc(b.Listeners, func(o Listener) bool { return o.Name == name && o.TLS() }) {
		l.fail("moldau.http.tls.listener is %s, but this node has no TLS listener with that name", name)
	}
	if text, ok := l.static[maxConnectionsName]; ok && trim(text) == "0" {
		l.warn("%smax.connections is 0, which would block all clients: it is treated as unlimited", l.at(maxConnectionsName))
	}
	if b.PyroscopeURL != "" && !strings.HasPrefix(b.PyroscopeURL, "http://") && !strings.HasPrefix(b.PyroscopeURL, "https://") {
		l.fail("invalid value %q for moldau.pyroscope.url: must be an http or https URL", redact.URL(b.PyroscopeURL))
	}
	if b.RegistrationTimeout < b.BrokerSession {
		l.warn("initial.broker.registration.timeout.ms %d is less than broker.session.timeout.ms %d: a node that restarts after a crash may exit before its previous session expires",
			b.RegistrationTimeout.Milliseconds(), b.BrokerSession.Milliseconds())
	}
	if b.RaftLease > b.RaftHeartbeat {
		l.fail("moldau.raft.lease.ms %d must not exceed moldau.raft.heartbeat.ms %d", b.RaftLease.Milliseconds(), b.RaftHeartbeat.Milliseconds())
	}
}

// lists validates the lists whose elements are defined elsewhere.
func (l *loader) lists(b *Broker) {
	layers := b.Layers()
	list := func(name string) []string { return layers.effective(table.byBroker[name]).List }
	if !slices.Contains(list("group.coordinator.rebalance.protocols"), "classic") {
		l.fail("group.coordinator.rebalance.protocols must include classic, which cannot be disabled")
	}
	for _, kind := range groupTypes() {
		name := "group." + kind + ".assignors"
		if len(list(name)) == 0 {
			l.fail("invalid value \"\" for %s: must include at least one assignor", name)
		}
		for _, assignor := range list(name) {
			if builtinAssignor(kind, assignor) == "" {
				l.warn("%s%s includes %s, which is not a built-in assignor and is ignored", l.at(name), name, assignor)
			}
		}
	}
	for _, dir := range list(cordonedName) {
		if dir != "*" && !slices.Contains(b.LogDirs, path.Clean(dir)) {
			l.fail("cordoned.log.dirs includes %s, which is not in log.dirs", dir)
		}
	}
	for _, name := range upper(list("early.start.listeners")) {
		if !slices.ContainsFunc(b.Listeners, func(o Listener) bool { return o.Name == name }) {
			l.fail("early.start.listeners includes %s, which is not in listeners", name)
		}
	}
}
