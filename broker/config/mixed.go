package config

// MixedProperty is the property that makes a broker join an Apache Kafka cluster.
const MixedProperty = "moldau.mixed.cluster.enable"

func mixedEntry() Entry {
	return Entry{Name: MixedProperty, Type: Boolean, Scope: ScopeBroker, Default: value("false"), Importance: Medium,
		Doc: "Whether this broker joins an Apache Kafka cluster, whose controllers manage it. The broker " +
			"then uses Kafka's defaults, and stores the mode in its directories. This feature is a preview."}
}

// mixedDefaults applies the defaults of a mixed cluster, in which clients and peers must not be able to tell the
// products apart.
func (l *loader) mixedDefaults() {
	if !l.isMixed() {
		return
	}
	for _, name := range []string{
		"broker.heartbeat.interval.ms", "broker.session.timeout.ms", "min.insync.replicas",
		"replica.lag.time.max.ms", "replica.socket.timeout.ms", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor", "transaction.state.log.min.isr",
		"share.coordinator.state.topic.replication.factor", "share.coordinator.state.topic.min.isr",
	} {
		if !l.set(name) {
			l.static[name] = table.byBroker[name].Kafka.Text
		}
	}
	for _, p := range []Property{
		{Name: "moldau.durability", Value: "os"},
		{Name: "moldau.share.isolation.level", Value: "read_uncommitted"},
		{Name: "moldau.share.dead.letters.enable", Value: "false"},
		{Name: "moldau.group.share.pacing.enable", Value: "false"},
	} {
		if !l.set(p.Name) {
			l.static[p.Name] = p.Value
		}
	}
}

func (l *loader) isMixed() bool { return (&Layers{Static: l.static}).mixed() }

func (l *Layers) mixed() bool { return l.effective(table.byBroker[MixedProperty]).Bool }

// rejectInMixed rejects the features that need Moldau's controllers, or that Kafka's brokers would not apply.
func (l *loader) rejectInMixed(b *Broker) {
	if !b.Mixed {
		return
	}
	const needsControllers = "the feature needs Moldau's controllers"
	layers := b.Layers()
	for _, c := range []struct {
		name   string
		used   bool
		reason string
	}{
		{"process.roles", b.IsController, "only a node with process.roles=broker can run alongside Kafka's nodes"},
		{"moldau.store.url", b.StoreURL != "", needsControllers},
		{bundleStoreProperty, b.BundleStoreURL != "", needsControllers},
		{"moldau.backup.enable", ResolveBackup(layers).Enabled, needsControllers},
		{"moldau.encryption.key", len(b.EncryptionKeys) > 0, needsControllers},
		{"moldau.durability", l.static["moldau.durability"] != "os", "Kafka's brokers do not sync, so only os applies"},
		{"moldau.first.user", b.FirstUser != nil, "Moldau adds no user to a Kafka cluster"},
		{"moldau.sasl.oauthbearer.groups.claim.name", l.hasGroupsClaim(b), "Kafka's brokers have no user groups"},
	} {
		if c.used {
			l.fail("%s cannot be used with this value in a mixed cluster: %s", c.name, c.reason)
		}
	}
}

func (l *loader) hasGroupsClaim(b *Broker) bool {
	for _, listener := range b.Listeners {
		if login, err := b.Login(listener.Name); listener.SASL() && err == nil && login.Groups {
			return true
		}
	}
	return false
}
