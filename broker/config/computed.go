package config

import "strconv"

// describeComputedDefault fills in a default that depends on other properties or on the number of
// registered brokers. Applications parse these values, because Kafka never returns null for them. The
// origin stays OriginDefault, so that a tool which copies the explicit properties does not freeze them.
func (l *Layers) describeComputedDefault(d *Description, brokers int) {
	if d.Origin != OriginDefault {
		return
	}
	text := l.computedDefault(d.Name, brokers)
	if text == "" {
		return
	}
	d.Value = text
	d.Null = false
	d.Synonyms = []SynonymValue{{Name: d.Name, Value: text, Origin: OriginDefault}}
}

// computedDefault returns the value that an unset broker property has in effect, or "" if the table's
// default applies.
func (l *Layers) computedDefault(name string, brokers int) string {
	if name == "default.replication.factor" && l.mixed() {
		return table.byBroker[name].Kafka.Text
	}
	switch name {
	case "default.replication.factor", "offsets.topic.replication.factor",
		"transaction.state.log.replication.factor", "share.coordinator.state.topic.replication.factor":
		return strconv.Itoa(DefaultReplicationFactor(brokers))
	case "min.insync.replicas":
		return l.minInsyncFor("default.replication.factor", brokers)
	case "transaction.state.log.min.isr":
		return l.minInsyncFor("transaction.state.log.replication.factor", brokers)
	case "share.coordinator.state.topic.min.isr":
		return l.minInsyncFor("share.coordinator.state.topic.replication.factor", brokers)
	case "log.dir":
		return l.effective(table.byBroker["log.dirs"]).Text
	case "log.dirs":
		return l.effective(table.byBroker["log.dir"]).Text
	}
	return ""
}

// minInsyncFor returns the min.insync.replicas of a new topic whose replication factor is the named property.
func (l *Layers) minInsyncFor(factorName string, brokers int) string {
	explicit := l.effective(table.byBroker["min.insync.replicas"])
	if explicit.set {
		return explicit.Text
	}
	factor := int(l.effective(table.byBroker[factorName]).Int)
	if factor <= 0 {
		factor = DefaultReplicationFactor(brokers)
	}
	return strconv.Itoa(DefaultMinInsync(factor))
}
