package config

import "github.com/moldau/moldau/internal/protocol/topictable"

// topicTableEntries returns the properties that make a topic an Iceberg table. Only Connect acts on them.
func topicTableEntries() []Entry {
	topic := func(name string, t Type, def string, valid Check, doc string) Entry {
		return Entry{
			Name: name, Type: t, Scope: ScopeTopic, Default: value(def), Valid: valid,
			Dynamic: Cluster, Importance: Medium, Doc: doc,
		}
	}
	modes := oneOf{topictable.Auto, topictable.Append, topictable.Upsert}
	return []Entry{
		topic(topictable.EnableProperty, Boolean, "false", nil,
			"Whether Connect copies the topic to an Iceberg table. It requires workers with moldau.tables.warehouse."),
		topic(topictable.ModeProperty, String, topictable.Auto, modes,
			"Whether the table has a row for each record (append) or for each key (upsert). With auto, a new table "+
				"is an upsert table if the topic is compacted. The mode of an existing table cannot change."),
		topic(topictable.CommitProperty, Int, "60000", atLeast{100},
			"How long records are buffered before they become visible in the table."),
		topic(topictable.PartitionProperty, String, "", nil,
			"The partition fields of a new table, such as region,day(created), or none. By default, an append "+
				"table is partitioned by the day of the records' timestamps, and an upsert table is not partitioned."),
		topic(topictable.PlaintextProperty, Boolean, "false", nil,
			"Whether the table may be written although the cluster is encrypted at rest. Tables are neither "+
				"encrypted nor shredded."),
	}
}

// isDescribedOnlyByName reports whether e is an unset topic property that Apache Kafka does not have. Tools copy whole
// descriptions to other clusters.
func (l *Layers) isDescribedOnlyByName(e *Entry) bool {
	isUnsetTableEntry := topictable.IsProperty(e.Name) && len(l.synonyms(e)) == 0
	return isUnsetTableEntry || l.unsetSchemaEntry(e) || l.unsetZoneEntry(e)
}
