package logevents

func tierEvents() []Event {
	store, cause := Attr{"store", "the store's URL"}, Attr{Key: "error"}
	topic, partition := Attr{Key: "topic"}, Attr{Key: "partition"}
	return []Event{
		{
			Name:  "store-unavailable",
			Level: "WARN, or ERROR if the configuration is the cause",
			Meaning: "The broker cannot use the object store, so uploads and deletions pause. Writes, replication and reads of " +
				"local records continue. The local retention is suspended.",
			Attrs:  []Attr{store, cause},
			Action: "Follow the remedy in the error, or restore the store. `moldau_tier_disk_seconds_left` shows how long the disks will last.",
		},
		{
			Name:    "store-available",
			Level:   "INFO",
			Meaning: "The broker can use the object store again.",
			Attrs:   []Attr{store},
			Action:  "None.",
		},
		{
			Name:    "tier-update-failed",
			Level:   "WARN, or ERROR if a retry is unlikely to succeed",
			Meaning: "The leader could not upload, find or delete objects, and will retry. The topic is empty for the objects of deleted topics.",
			Attrs:   []Attr{topic, partition, cause},
			Action:  "If the event repeats, see [Tiered storage](../how-to/tiered-storage.md#troubleshooting).",
		},
		{
			Name:    "tier-read-failed",
			Level:   "WARN, or ERROR if an object is missing or corrupt",
			Meaning: "Records could not be read from the object store. The consumer gets KAFKA_STORAGE_ERROR and retries.",
			Attrs:   []Attr{topic, partition, {Key: "offset"}, cause},
			Action:  "For a missing or corrupt object, see [Tiered storage](../how-to/tiered-storage.md#troubleshooting).",
		},
		{
			Name:  "tier-records-lost",
			Level: "ERROR",
			Meaning: "After the unclean election of a damaged replica, or after `moldau store rebuild`, some offsets are neither in " +
				"the object store nor on the leader. Consumers skip these offsets. Older and newer records remain readable.",
			Attrs:  []Attr{topic, partition, {"from", "the first lost offset"}, {"to", "the offset after the last lost offset"}},
			Action: "Write the lost records again if their source still has them.",
		},
		{
			Name:  "tier-unconfirmed-segments-removed",
			Level: "WARN",
			Meaning: "A disk is 80% full while the object store is unavailable. The broker has removed segments " +
				"whose upload was committed, although it could not check that their objects still exist.",
			Attrs: []Attr{
				topic, partition, {"from", "the first removed offset"}, {"to", "the offset after the last removed one"},
			},
			Action: "See [Tiered storage](../how-to/tiered-storage.md#the-store-is-unavailable).",
		},
		{
			Name:  "tier-compacted-logs-joined",
			Level: "WARN",
			Meaning: "The leader of a formerly compacted partition has changed during the upload of the compacted records. That is harmless, unless a " +
				"release before 0.4.0 has compacted the topic. Such a release can remove a tombstone from one replica while another still has the deleted record.",
			Attrs:  []Attr{topic, partition, {"offset", "the end of the earlier leader's objects"}, {"risk", "the possible consequence"}},
			Action: "If such a release has compacted the topic, look for deleted keys below the offset, and produce their tombstones again.",
		},
		{
			Name:  "tier-records-set-aside",
			Level: "ERROR",
			Meaning: "The object store has records that no manifest names and that the leader's log does not have, usually after a restore or an " +
				"unclean election. They may be the only copy of acknowledged records, so the leader has copied them to a segment that it never deletes.",
			Attrs:  []Attr{topic, partition, {"from", "the first offset"}, {"to", "the offset after the last offset"}, {"object", "the name of the segment in the store"}},
			Action: "[Read the segment](../how-to/tiered-storage.md#records-that-are-set-aside), produce the records that you need again, and then delete it.",
		},
		{
			Name:  "store-has-unknown-objects",
			Level: "WARN",
			Meaning: "The object store has objects of a partition that is missing from the cluster's metadata, or that was never tiered according to the metadata. " +
				"They are never deleted automatically.",
			Attrs: []Attr{store, {"prefix", "the prefix of the objects"}, {"topic", "the topic's name, or `(unknown)` if the metadata does not contain the topic"}},
			Action: "[Recover the records](../how-to/tiered-storage.md#objects-of-unknown-partitions) if the metadata was replaced by an older copy, because the objects may be their only copy. " +
				"Delete the objects only if you do not need the records and no restore point has them.",
		},
	}
}
